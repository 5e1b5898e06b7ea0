/** The stepper's server: the steps that it offers, its verdicts, searches, links and refusals. */
import { request } from "node:http"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { endless } from "../../../examples/problems/endless-indecision.ts"
import { randomInt } from "../../../src/role/mod.ts"
import * as Layout from "../../../src/testing/explore/Layout.ts"
import { Explore, Model, Property } from "../../../src/testing/explore/mod.ts"
import { Walker } from "../../../src/testing/explore/Walker.ts"
import { menuOf } from "../../../src/testing/stepper/menu.ts"
import * as Stepper from "../../../src/testing/stepper/Stepper.ts"
import { Walk } from "../../../src/testing/stepper/Walk.ts"
import { MultiPaxosWorlds } from "../../../src/testing/worlds/mod.ts"
import { Collector, Keeper, Lister, makeSource, makeTicker, Number, Ping } from "../explore/roles.ts"
import { ask, offersIn, reading } from "./reader.ts"

const Source = makeSource(1, 2)
const pings = (network: Model.Network, more: Partial<Model.Model> = {}): Model.Model => ({
  name: "Pings",
  nodes: { s: [Source], r: [Collector] },
  network,
  properties: [],
  ...more,
})
const [one, two] = ["Ping from s: n 1 to r", "Ping from s: n 2 to r"]
const got = (view: Property.View) => view.state(Lister, "r").got.join()
const listed = (network: Model.Network, more: Partial<Model.Model>) =>
  pings(network, { nodes: { s: [Source], r: [Lister] }, ...more })

/** A number that goes up or back to 0, as the reader likes. */
const counter = (more: Partial<Model.Model>): Model.Model => ({
  name: "Counter",
  nodes: { a: [Number] },
  network: "set",
  actions: [Model.action("Up", Number, function* ({ n }) {
    return { n: n + 1 }
  })],
  properties: [],
  ...more,
})
const n = (view: Property.View) => view.state(Number, "a").n

describe("the menu", () => {
  const faults = { loss: 1, duplication: 1, restarts: 1, stops: { times: 1, nodes: ["r"] } }
  const clients = [Model.client("c", { node: "r", role: Keeper, message: Ping({ n: 3 }) })]
  const kept = { nodes: { s: [makeSource(1)], r: [Keeper] }, clients }
  it.effect.each([
    pings("set", { ...kept, faults: { restarts: 1 } }),
    pings("multiset", { ...kept, faults }),
    pings("ordered", { nodes: { s: [makeSource(1, 2, 1)], r: [Lister] }, faults: { loss: 1, duplication: 1 } }),
    pings("multiset", { nodes: { s: [Source], r: [Keeper, makeTicker(2)] }, timely: true, faults: { stops: 1 } }),
  ])("leads to exactly the states that the explorer finds, on a $network network", (model) =>
    Effect.gen(function* () {
      const walk = new Walk(new Walker(model, yield* Layout.make(model)))
      const seen = new Set<string>()
      const visit = (key: string) => {
        expect(walk.take(key)).toBe(true)
        const at = walk.taken.length - 1
        if (seen.size < seen.add(String(walk.at(at).row)).size) {
          const offers = menuOf(walk, at).flatMap(({ groups }) => groups).flatMap(({ rows }) => rows).flatMap((
            { offers },
          ) => offers)
          for (const { key } of offers) visit(key)
        }
        walk.taken.pop()
      }
      visit(walk.starts[0].key)
      expect(seen.size).toBe((yield* Explore.check(model)).states)
    }))

  it.effect("begins with the messages in flight", () =>
    Effect.map(reading(pings("set", kept)), ({ pageState }) => {
      expect(pageState.menu.map(({ title }) => title)).toEqual(["Messages in flight", "Clients"])
    }))

  it.effect("lets a reader deliver, lose and repeat any message of a set, also if that changes nothing", () =>
    Effect.gen(function* () {
      const reader = yield* reading(pings("set"))
      expect(reader.buttons()).toEqual([`Deliver ${one}`, `Lose ${one}`, `Deliver ${two}`, `Lose ${two}`])
      yield* reader.press(`Deliver ${one}`, `Lose ${two}`, `Repeat ${one}`)
      expect(reader.notes()).toEqual([`${one}: changes nothing`, `${two}: got → [1, 2]`])
      expect(reader.pageState.menu).toMatchObject([{ title: "Delivered or lost messages", isFolded: true }])
      const fates = reader.pageState.trace.events.flatMap((event) => "id" in event ? [`${event._tag} ${event.id}`] : [])
      expect(fates).toEqual(["Sent 1", "Sent 2", "Received 1", "Lost 2", "Received 1"])
    }))

  it.effect("offers losses and repeats on other networks while their budgets last", () =>
    Effect.gen(function* () {
      const reader = yield* reading(listed("multiset", { faults: { loss: 1, duplication: 1 } }))
      expect(reader.pageState.world).toContain("allows 1 lost message and 1 repeated message")
      yield* reader.press(`Repeat ${one}`, `Lose ${two}`)
      expect(reader.buttons()).toEqual([`Deliver ${one}`])
      expect(reader.notes()).toEqual([`${one}: got → [1, 1]`])
    }))

  it.effect("lets a reader lose any copy of a message in an ordered link", () =>
    Effect.gen(function* () {
      const reader = yield* reading(
        pings("ordered", { nodes: { s: [makeSource(1, 2, 1)], r: [Lister] }, faults: { loss: 1 } }),
      )
      const later = "Ping from s: n 1 or to r (2 copies)"
      expect(reader.notes()).toContain(`${later}: number 3 in its queue never arrives`)
      yield* reader.press(`Lose ${later}`, `Deliver ${one}`)
      expect(reader.notes()).toEqual([`${two}: got → [1, 2]`])
    }))

  it.effect("says why a message cannot be delivered", () =>
    Effect.gen(function* () {
      const reader = yield* reading(pings("ordered", { faults: { stops: { times: 1, nodes: ["r"] } } }))
      expect(reader.notes()).toContain(`${two}: waits behind Ping`)
      yield* reader.press("Crash for good r")
      expect(reader.notes()).toEqual([`${one}: the node is down`, `${two}: the node is down`])
      expect(reader.buttons()).toEqual([])
    }))

  it.effect("offers requests, timers, and each outcome of a restart, also one that changes nothing", () =>
    Effect.gen(function* () {
      const nodes = { t: [makeTicker(2)], r: [Keeper] }
      const reader = yield* reading(pings("set", { nodes, clients, faults: { restarts: 1 }, members: ["r", "t"] }))
      expect(reader.pageState.trace.nodes).toEqual(["r", "t", "environment"])
      yield* reader.press("Crash and restart t", "Send Ping from client c: n 3 to r")
      expect(reader.notes()).toEqual([
        "Tick at t: ticks → 1",
        "t: forgets nothing",
        "r: volatile → 0",
        "or r: lazy → 0; volatile → 0",
      ])
    }))

  it.effect("puts batches and crashes in the middle of a step into folded sections", () =>
    Effect.gen(function* () {
      const world = MultiPaxosWorlds.takeover("Batches", { batch: 2, requests: { a: ["p"] } })
      const reader = yield* reading(world)
      yield* reader.press("Fire Election at a")
      yield* reader.press(reader.buttons().find((words) => words.startsWith("Deliver Prepare")) ?? "")
      const folded = reader.pageState.menu.filter(({ isFolded }) => isFolded)
      expect(folded.map(({ groups, title }) => [title, groups[0]?.title])).toEqual([
        ["Delivered or lost messages", "Prepare"],
        ["Several messages at once", "Promise from b, then Propose from client p"],
        ["Crashes in the middle of a step", "Promise from b"],
      ])
    }))

  it.effect("offers the other starts, if a role draws a number when it starts", () =>
    Effect.gen(function* () {
      const Die: typeof Number = {
        ...Number,
        *handle() {
          return { n: yield* randomInt(2) }
        },
      }
      const reader = yield* reading(counter({ nodes: { a: [Die] } }))
      yield* reader.press("Start all nodes")
      expect(reader.notes()).toEqual(["Up at a: n → 2", "all nodes: n → 0"])
    }))

  it.effect("does not lead beyond the constraint", () =>
    Effect.gen(function* () {
      const properties = [Property.eventually("p", () => false)]
      const reader = yield* reading(counter({ constraint: (view) => n(view) < 2, properties }))
      yield* reader.press("Do Up at a")
      expect(offersIn(reader.pageState).get("Do Up at a")?.isAllowed).toBe(false)
      expect((yield* reader.go("search")).notice?.text).toMatch(
        /^No violation .* within the model's constraint.* Warning: .*"p"/,
      )
      yield* reader.press("Do Up at a")
      expect(reader.pageState.position.at).toBe(1)
    }))
})

describe("verdicts", () => {
  it.effect("follow the steps up to the one that the reader looks at", () =>
    Effect.gen(function* () {
      const reader = yield* reading(listed("multiset", {
        properties: [
          Property.always("not 2 alone", (view) => got(view) !== "2"),
          Property.sometimes("both", (view) => got(view).length === 3),
          Property.eventually("in order", (view) => got(view) === "1,2"),
          Property.leadsTo("answered", (view) => got(view) === "2", (view) => got(view) === "2,1"),
        ],
      }))
      yield* reader.press(`Deliver ${two}`, `Deliver ${one}`)
      expect(reader.verdicts()).toEqual([
        "violated: violated at step 1",
        "holds: reached at step 2",
        "violated: due since the start, and nothing more has to happen",
        "holds: not due now",
      ])
      yield* reader.go("look", { at: 1 })
      expect(reader.verdicts().slice(1)).toEqual([
        "open: not reached yet",
        "open: due since the start",
        "open: due since step 1",
      ])
    }))

  it.effect("name a handler that would fail, and a search finds the way to it", () =>
    Effect.gen(function* () {
      const fragile = Model.action("Up", Number, function* ({ n }) {
        if (n === 2) throw new Error("too high")
        return { n: n + 1 }
      })
      const reader = yield* reading(counter({ actions: [fragile] }))
      expect((yield* reader.go("search")).notice?.text).toMatch(/^A handler fails after step 2/)
      expect(reader.verdicts()).toEqual([expect.stringMatching(/^violated: .*too high/)])
    }))
})

describe("a search", () => {
  it.effect("begins at the reader's step, and replaces the later steps by those to a violation", () =>
    Effect.gen(function* () {
      const reader = yield* reading(
        listed("multiset", { properties: [Property.always("p", (view) => got(view) !== "2,1")] }),
      )
      yield* reader.press(`Deliver ${one}`)
      expect((yield* reader.go("search")).notice?.text).toBe(
        "No violation can be reached from here. The search saw 2 states.",
      )
      const { notice, position } = yield* reader.go("search", { at: 0 })
      expect(notice?.text).toMatch(/^"p" is violated at step 2/)
      yield* reader.go("look", { at: 0 })
      yield* reader.press(`Deliver ${two}`, `Deliver ${one}`)
      expect(reader.pageState.position).toEqual(position)
    }))

  it.effect.each(
    [
      ["does not wait for what has happened", Property.eventually("p", (view) => n(view) === 1), /^No violation/],
      ["remembers what is due", Property.leadsTo("p", (view) => n(view) === 1, () => false), /after step 3/],
    ] as const,
  )("%s", ([, property, found]) =>
    Effect.gen(function* () {
      const upTo3 = Model.action("Up", Number, function* ({ n }) {
        return { n: Math.min(3, n + 1) }
      })
      const reader = yield* reading(counter({ actions: [upTo3], properties: [property] }))
      yield* reader.press("Do Up at a", "Do Up at a")
      expect((yield* reader.go("search")).notice?.text).toMatch(found)
    }))

  it.effect("names the goals that cannot be reached, but none that is reached already", () =>
    Effect.gen(function* () {
      const goals = { "1 first": "1", "both": "1,2", "never": "3" }
      const properties = Object.entries(goals).map(([name, list]) =>
        Property.sometimes(name, (view) => got(view) === list)
      )
      const reader = yield* reading(listed("multiset", { properties }))
      const text = expect.stringMatching(/^The goal "never" cannot be reached from here\./)
      expect((yield* reader.go("search")).notice).toEqual({ isAlarm: true, text })
      yield* reader.press(`Deliver ${one}`, `Deliver ${two}`)
      expect((yield* reader.go("search")).notice).toEqual({ isAlarm: false, text })
    }))

  it.effect("finds a loop, which the verdict of its link shows too", () =>
    Effect.gen(function* () {
      const reader = yield* reading(endless)
      yield* reader.press(reader.buttons()[0] ?? "")
      const [, steps] =
        /(steps \d+ to \d+) can repeat for ever/.exec((yield* reader.go("search")).notice?.text ?? "") ?? []
      yield* reader.go("look")
      expect(reader.verdicts()).toEqual([`open: due since the start; ${steps} are a loop`])
    }))

  it.effect("stops at its limit, and says that this proves nothing", () =>
    Effect.gen(function* () {
      const reader = yield* reading(counter({}), { maxStates: 100 })
      expect((yield* reader.go("search")).notice?.text).toMatch(
        /reached its limit after 100 states. This proves nothing/,
      )
    }))

  it.live("lets other requests in, and ends when the browser stops waiting", () =>
    Effect.gen(function* () {
      const { promise: isSearching, resolve } = Promise.withResolvers<void>()
      const watched = counter({ properties: [Property.always("p", (view) => n(view) < 10 || (resolve(), true))] })
      const url = yield* Stepper.listen([watched, pings("set")], { port: 0, maxStates: Infinity })
      const body = JSON.stringify({ model: "Counter", steps: [], at: 0 })
      const endless = yield* Effect.forkChild(
        Effect.promise((signal) => fetch(`${url}search`, { method: "POST", body, signal })),
      )
      yield* Effect.promise(() => isSearching)
      const other = { model: "Pings", steps: [], at: 0 }
      expect((yield* ask(url, "look", other)).models).toEqual(["Counter", "Pings"])
      expect(endless.pollUnsafe()).toBeUndefined()
      yield* Fiber.interrupt(endless)
      expect((yield* ask(url, "search", other)).notice?.text).toMatch(/^No violation/)
    }))
})

describe("a link", () => {
  it.effect("opens the same steps on another server, and as many as fit if the model has changed", () =>
    Effect.gen(function* () {
      const first = yield* reading(pings("multiset"))
      yield* first.press(`Deliver ${two}`, `Deliver ${one}`)
      const { position } = first.pageState
      expect(yield* (yield* reading(pings("multiset"))).go("look", position)).toEqual(first.pageState)
      const changed = yield* reading(pings("multiset", { nodes: { s: [makeSource(3, 2)], r: [Lister] } }))
      expect(yield* changed.go("look", position)).toMatchObject({
        position: { at: 1, steps: position.steps.slice(0, 2) },
        notice: { text: expect.stringContaining("does not fit the model: step 2 is not possible") },
      })
      const cut = yield* first.go("look", { steps: position.steps.slice(0, 2) })
      expect(cut.notice?.text).toBe("This link is cut short: it points to step 2, but ends at step 1.")
    }))
})

describe("the server", () => {
  const start = { model: "Pings", steps: [], at: 0 }
  const post = (url: string, headers: Record<string, string>, body: unknown) =>
    Effect.callback<string>((resume) => {
      request(`${url}look`, { method: "POST", headers }, async (response) => {
        resume(Effect.succeed(`${response.statusCode} ${(await Array.fromAsync(response)).join("")}`))
      }).end(JSON.stringify(body))
    })

  it.effect.each(
    [
      [{ host: "example.com" }, start, /^403 open this page at 127.0.0.1/],
      [{ host: "localhost.example.com" }, start, /^403 /],
      [{ origin: "http://example.com" }, start, /^403 only this server's own page/],
      [{}, { ...start, at: -1 }, /^400 [^]*at/],
      [{}, { ...start, steps: Array(1001).fill("x") }, /^400 .*at most 1000 steps/],
      [{}, { ...start, model: "x".repeat(70_000) }, /^413 /],
      [{}, { ...start, model: "Pongs" }, /^404 this server has no model "Pongs"/],
      [{}, { ...start, model: "Counter" }, /^422 .*property "p" throws/],
    ] as const,
  )("refuses a bad request, and says why: %#", ([headers, body, answer]) =>
    Effect.gen(function* () {
      const broken = counter({ properties: [Property.always("p", () => JSON.parse(""))] })
      const url = yield* Stepper.listen([pings("set"), broken], { port: 0 })
      expect(url).toMatch(/^http:\/\/127\.0\.0\.1:/)
      expect(yield* post(url, headers, body)).toMatch(answer)
    }))

  it.effect("does not start with bad models or a bad port", () =>
    Effect.gen(function* () {
      const model = pings("set")
      const refusal = (models: ReadonlyArray<Model.Model>, port = 0) =>
        Effect.map(Effect.flip(Stepper.listen(models, { port })), ({ message }) => message)
      expect(yield* refusal([])).toContain("there is no model")
      expect(yield* refusal([model, model])).toContain(`two models have the name "Pings"`)
      expect(yield* refusal([{ ...model, nodes: {} }])).toMatch(/^model "Pings"/)
      expect(yield* refusal([model], NaN)).toContain("use a number from 0 to 65535")
      const { port } = new URL(yield* Stepper.listen([model], { port: 0 }))
      expect(yield* refusal([model], +port)).toContain(`port ${port} cannot be opened`)
    }))
})
