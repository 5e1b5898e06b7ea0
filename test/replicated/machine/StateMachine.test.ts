import { describe, expect, it } from "vitest"
import * as JsonLength from "../../../src/model/JsonLength.ts"
import { Call, Configure, KeepAlive, Open } from "../../../src/replicated/machine/Batch.ts"
import { standard } from "../../../src/replicated/machine/limits.ts"
import * as Image from "../../../src/replicated/machine/snapshot/Image.ts"
import { UnsupportedEntry } from "../../../src/replicated/machine/log/UnsupportedEntry.ts"
import { batch, Bench, exitOf, success } from "../Bench.ts"
import { Counter, Leases, Misfit } from "../services.ts"

const noSession = { _tag: "NoSession" }

describe("StateMachine: calls", () => {
  it("a call changes the state and returns its success as JSON", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    expect(bench.call(session, "Counter.Add", { by: 3 })).toEqual(success(3))
    expect(bench.call(session, "Counter.Add", { by: 4 })).toEqual(success(7))
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 7 })
  })

  it("a call that fails changes nothing", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    bench.call(session, "Counter.Add", { by: 3 })
    expect(exitOf(bench.call(session, "Counter.Add", { by: -4 }))).toEqual({
      _tag: "Failure",
      error: { _tag: "BelowZero", count: 3 },
    })
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 3 })
    expect(bench.changes).toEqual([["Counter", 1, [3]]])
    expect(bench.defects).toEqual([])
  })

  for (
    const [what, problem] of [
      ["throw", /thrown/],
      ["die", /died/],
      ["suspend", /it suspended/],
      ["sleep", /it suspended/],
      ["fork", /may not use other fibers/],
      ["promise", /it suspended/],
      ["interrupt", /interrupt/i],
      ["result", /./],
      ["change", /./],
    ] as const
  ) {
    it(`a call with a defect (${what}) changes nothing and is reported`, () => {
      const bench = new Bench(Misfit)
      const session = bench.open()
      expect(exitOf(bench.call(session, "Misfit.Do", { what }))).toEqual({
        _tag: "Died",
        code: "Thrown",
        defect: expect.stringMatching(problem),
      })
      expect(bench.query("Misfit.Peek", { change: false })).toEqual({ _tag: "Success", value: 7 })
      expect(bench.defects.map(([where]) => where)).toEqual(["Misfit.Do"])
      expect(bench.changes).toEqual([])
    })
  }

  it("a read-only procedure that changes the state is a defect", () => {
    const bench = new Bench(Misfit)
    expect(bench.query("Misfit.Peek", { change: true })).toEqual({
      _tag: "Died",
      defect: expect.stringMatching(/read-only/),
    })
    expect(bench.query("Misfit.Peek", { change: false })).toEqual({ _tag: "Success", value: 7 })
  })

  it("a call sees the time of its batch, which never goes back, and random numbers of its own", () => {
    const bench = new Bench(Misfit)
    const session = bench.open()
    const look = () => {
      const exit = exitOf(bench.call(session, "Misfit.Look"))
      if (exit?._tag !== "Success") throw new Error(JSON.stringify(exit))
      return exit.value as { readonly nowMs: number; readonly chance: number; readonly dice: number }
    }
    bench.nowMs = 1000
    const first = look()
    bench.nowMs = 400
    const second = look()
    expect([first.nowMs, second.nowMs]).toEqual([1000, 1000])
    expect(second.chance).not.toBe(first.chance)
    const dice = Array.from({ length: 600 }, () => look().dice)
    for (const face of [1, 2, 3, 4, 5, 6]) {
      expect(dice.filter((one) => one === face).length, `${face}`).toBeGreaterThan(60)
    }
  })

  it("a command with an unknown service, procedure or payload stops the replica, because other replicas may know it", () => {
    const call = { session: "", request: 9, settled: 0, service: "Counter", procedure: "Add", payload: { by: 1 } }
    for (const strange of [{ service: "Clock" }, { procedure: "Sub" }, { payload: { by: "x" } }]) {
      const bench = Bench.ofCommands(Counter)
      const session = bench.open()
      expect(() => bench.apply(Call({ ...call, session, ...strange }))).toThrow(UnsupportedEntry)
    }
  })
})

describe("StateMachine: sessions (Ongaro 6.3)", () => {
  it("a repeated request gets its first answer and takes no effect", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    expect(bench.call(session, "Counter.Add", { by: 3 }, { request: 0 })).toEqual(success(3))
    expect(bench.call(session, "Counter.Add", { by: 4 }, { request: 1 })).toEqual(success(7))
    expect(bench.call(session, "Counter.Add", { by: 3 }, { request: 0 })).toEqual(success(3))
    expect(bench.call(session, "Counter.Add", { by: 5 }, { request: 0 })).toEqual(success(3))
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 7 })
  })

  it("a repeated request gets its first answer even if that was a failure or a defect", () => {
    const bench = new Bench(Counter, Misfit)
    const session = bench.open()
    const failure = bench.call(session, "Counter.Add", { by: -1 }, { request: 0 })
    const defect = bench.call(session, "Misfit.Do", { what: "throw" }, { request: 1 })
    bench.call(session, "Counter.Add", { by: 9 }, { request: 2 })
    expect(bench.call(session, "Counter.Add", { by: -1 }, { request: 0 })).toEqual(failure)
    expect(bench.call(session, "Misfit.Do", { what: "throw" }, { request: 1 })).toEqual(defect)
    expect(bench.defects).toHaveLength(1)
  })

  it("a session keeps each answer until the client has settled it, and ignores settled requests", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    for (const request of [0, 1, 2]) bench.call(session, "Counter.Add", { by: 1 }, { request })
    bench.call(session, "Counter.Add", { by: 1 }, { request: 3, settled: 2 })
    expect(bench.call(session, "Counter.Add", { by: 1 }, { request: 1 })).toEqual(noSession)
    expect(bench.call(session, "Counter.Add", { by: 1 }, { request: 2 })).toEqual(success(3))
    expect(bench.machine.sessions.image[0]?.answers.map(([request]) => request)).toEqual([2, 3])
    bench.call(session, "Counter.Add", { by: 1 }, { request: 2 ** 53 - 1, settled: 2 ** 53 - 1 })
    expect(bench.machine.sessions.image[0]?.answers).toHaveLength(1)
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 5 })
  })

  it("requests may arrive in any order", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    bench.call(session, "Counter.Add", { by: 1 }, { request: 5 })
    expect(bench.call(session, "Counter.Add", { by: 2 }, { request: 3 })).toEqual(success(3))
  })

  it("a session that is closed, or was never opened, does nothing", () => {
    const bench = new Bench(Counter)
    expect(bench.call("1-n", "Counter.Add", { by: 1 })).toEqual(noSession)
    expect(bench.keepAlive("1-n")).toEqual(noSession)
    const session = bench.open()
    expect(bench.close(session)).toEqual(success(null))
    expect(bench.call(session, "Counter.Add", { by: 1 })).toEqual(noSession)
    expect(bench.close(session)).toEqual(noSession)
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 0 })
  })

  it("no two sessions share a name, even after one has closed", () => {
    const bench = new Bench(Counter)
    const sessions = new Set(Array.from({ length: 100 }, () => {
      const session = bench.open()
      bench.close(session)
      return session
    }))
    expect(sessions.size).toBe(100)
  })

  it("a session expires by the service's time if it is not used", () => {
    const bench = new Bench(Counter)
    const ttl = standard.sessionTimeToLiveMs
    const [idle, kept, calling] = [bench.open(), bench.open(), bench.open()]
    bench.nowMs = ttl - 1
    expect(bench.machine.due).toBe(ttl)
    expect(bench.keepAlive(kept)).toEqual(success(null))
    expect(bench.call(calling, "Counter.Add", { by: 1 })).toEqual(success(1))
    bench.nowMs = ttl
    expect(bench.call(idle, "Counter.Add", { by: 1 })).toEqual(noSession)
    bench.nowMs = 2 * ttl - 2
    expect(bench.call(kept, "Counter.Add", { by: 1 })).toEqual(success(2))
    bench.nowMs = 2 * ttl - 1
    expect(bench.call(calling, "Counter.Add", { by: 1 })).toEqual(noSession)
    bench.apply()
    expect(bench.machine.sessions.size).toBe(1)
  })

  it("sessions and their answers are limited; a request beyond a limit is refused with the reason, and does nothing", () => {
    const bench = new Bench(Counter)
    bench.apply(Configure({ limits: { ...standard, sessions: 2, answersPerSession: 2 } }))
    const session = bench.open()
    bench.open()
    expect(bench.apply(Open({ nonce: "n" }))).toEqual([{
      _tag: "Unavailable",
      why: expect.stringMatching(/too many sessions/),
    }])
    for (const request of [0, 1]) bench.call(session, "Counter.Add", { by: 1 }, { request })
    expect(bench.call(session, "Counter.Add", { by: 1 }, { request: 2 })).toEqual({
      _tag: "Unavailable",
      why: expect.stringMatching(/too many answers/),
      isPause: true,
      code: "SessionFull",
    })
    expect(bench.call(session, "Counter.Add", { by: 1 }, { request: 2, settled: 1 })).toEqual(success(3))
  })

  /** Makes a call whose answer takes 33 characters of an image: `[0,{"_tag":"Success","value":1}],`. */
  const zero = (bench: Bench, session: string, request: number, settled = 0) =>
    bench.call(session, "Counter.Add", { by: 0 }, { request, settled })
  const withinLength = (answersLength: number) => {
    const bench = new Bench(Counter)
    bench.apply(Configure({ limits: { ...standard, answersLength } }))
    return bench
  }
  const refused = {
    _tag: "Unavailable",
    why: expect.stringMatching(/too many answers/),
    isPause: true,
    code: "SessionFull",
  }

  it("the answers of all sessions are limited in length, and so is the image, which must fit into one string", () => {
    const bench = withinLength(1000)
    const sessions = [bench.open(), bench.open(), bench.open()]
    const empty = bench.image.join("").length
    for (let request = 0; request < 300; request++) zero(bench, sessions[request % 3] ?? "", request)
    expect(bench.image.join("").length - empty).toBeLessThan(1000 + 2 * 33)
  })

  it("sessions that never settle fill only the free space and are then refused; new ones and those that settle are not", () => {
    // An answer takes 35 characters if its request number has three digits.
    const bench = withinLength(35 * 120)
    const good = bench.open()
    let request = 100
    for (const hogs of [1, 2, 3, 10]) {
      const greedy = Array.from({ length: hogs }, () => bench.open())
      let last = 0
      for (let n = 1; n <= 120; n++) {
        for (const session of greedy) if (zero(bench, session, 100 + n)?._tag === "Answered") last = n
        expect(zero(bench, good, request, request++)).toEqual(success(0))
        const newcomer = bench.open()
        expect(zero(bench, newcomer, 100)).toEqual(success(0))
        bench.close(newcomer)
      }
      // Each of them has as much as is still free.
      expect(last).toBe(Math.ceil(120 / (hogs + 1)))
      for (const session of greedy) bench.close(session)
    }
  })

  it("settling answers and ending sessions make room for new answers", () => {
    const bench = withinLength(33 * 3)
    const [one, two] = [bench.open(), bench.open()]
    for (const [request, session] of [[0, one], [1, two]] as const) {
      expect(zero(bench, session, request)).toEqual(success(0))
    }
    expect(bench.call(one, "Counter.Add", { by: 5 }, { request: 2 })).toEqual(refused)
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 0 })
    expect(zero(bench, one, 0)).toEqual(success(0))
    expect(zero(bench, one, 2, 1)).toEqual(success(0))
    expect(zero(bench, two, 3)).toEqual(refused)
    bench.close(one)
    expect(zero(bench, two, 3)).toEqual(success(0))
    bench.nowMs = standard.sessionTimeToLiveMs
    const three = bench.open()
    for (const request of [0, 1]) expect(zero(bench, three, request)).toEqual(success(0))
    expect(zero(bench, three, 2)).toEqual(refused)
  })

  it("a restored image leaves the same room for answers", () => {
    const bench = withinLength(33 * 3)
    const session = bench.open()
    for (const request of [0, 1]) zero(bench, session, request)
    const other = new Bench(Counter)
    other.restore(Image.decode(bench.image))
    for (const one of [bench, other]) {
      expect(zero(one, session, 2)).toEqual(refused)
      expect(zero(one, session, 2, 1)).toEqual(success(0))
      expect(zero(one, session, 3)).toEqual(refused)
    }
  })

  it("an answer that exceeds the limit by itself is a defect, and its call changes nothing", () => {
    const bench = withinLength(33)
    const session = bench.open()
    expect(exitOf(bench.call(session, "Counter.Add", { by: 10 }, { request: 0 }))).toEqual({
      _tag: "Died",
      code: "TooLarge",
      defect: expect.stringMatching(/34 characters of JSON; at most 33/),
    })
    expect(bench.query("Counter.Get")).toEqual({ _tag: "Success", value: 0 })
    expect(bench.changes).toEqual([])
    expect(zero(bench, session, 1, 1)).toEqual(success(0))
  })
})

describe("StateMachine: changes", () => {
  it("calls that make changes are numbered from 1 on, per service", () => {
    const bench = new Bench(Counter, Leases)
    const session = bench.open()
    bench.call(session, "Counter.Add", { by: 3 })
    bench.call(session, "Counter.Add", { by: 0 })
    bench.call(session, "Counter.Add", { by: 2 })
    expect(bench.call(session, "Leases.Put", { key: "a", value: "", forMs: 9 })).toEqual(success(1))
    expect(bench.changes).toEqual([["Counter", 1, [3]], ["Counter", 2, [2]], ["Leases", 1, ["+a"]]])
  })

  it("the history keeps changes up to a count and a size", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    const history = () => bench.machine.records.get("Counter")?.history.image
    bench.apply(Configure({ limits: { ...standard, historyCalls: 3 } }))
    for (const by of [1, 2, 3, 4, 5]) bench.call(session, "Counter.Add", { by })
    expect(history()).toMatchObject({ first: 3, kept: [[3], [4], [5]] })
    bench.apply(Configure({ limits: { ...standard, historyLength: JsonLength.of([5]) + JsonLength.of([100_000]) } }))
    bench.call(session, "Counter.Add", { by: 100_000 })
    expect(history()).toMatchObject({ first: 5, kept: [[5], [100_000]] })
    bench.call(session, "Counter.Add", { by: 100_001 })
    expect(history()).toMatchObject({ first: 7, kept: [[100_001]] })
  })
})

describe("StateMachine: deadlines", () => {
  it("an overdue deadline runs before the next call of its service", () => {
    const bench = new Bench(Leases)
    const session = bench.open()
    bench.call(session, "Leases.Put", { key: "a", value: "", forMs: 10 })
    bench.call(session, "Leases.Put", { key: "b", value: "", forMs: 20 })
    expect(bench.machine.due).toBe(10)
    bench.nowMs = 15
    bench.call(session, "Leases.Put", { key: "c", value: "", forMs: 20 })
    expect(bench.query("Leases.Keys")).toEqual({ _tag: "Success", value: ["b", "c"] })
    expect(bench.changes.map(([, index, changes]) => [index, ...changes])).toEqual([
      [1, "+a"],
      [2, "+b"],
      [3, "-a"],
      [4, "+c"],
    ])
    expect(bench.machine.due).toBe(20)
  })

  it("a batch without entries is a tick: it runs due deadlines while nobody calls", () => {
    const bench = new Bench(Leases, Counter)
    const session = bench.open()
    bench.call(session, "Leases.Put", { key: "a", value: "", forMs: 10 })
    bench.nowMs = 10
    bench.apply()
    expect(bench.query("Leases.Keys")).toEqual({ _tag: "Success", value: [] })
  })

  it("a deadline that an earlier call of the same batch made due runs before the next call", () => {
    const bench = new Bench(Leases)
    const session = bench.open()
    const put = (request: number, key: string) =>
      Call({
        session,
        request,
        settled: 0,
        service: "Leases",
        procedure: "Put",
        payload: { key, value: "", forMs: 0 },
      })
    bench.apply(put(0, "a"), put(1, "b"))
    expect(bench.changes.map(([, , changes]) => changes)).toEqual([["+a"], ["-a"], ["+b"]])
  })

  it("a service that changes but stays due at the same time is a defect, and does not run forever", () => {
    const restless = {
      ...Leases,
      deadlines: {
        next: () => 5,
        *onDue(entries: object) {
          return [{ ...entries }]
        },
      },
    }
    const bench = new Bench(restless)
    const session = bench.open()
    bench.nowMs = 6
    expect(bench.call(session, "Leases.Put", { key: "a", value: "", forMs: 1 })).toEqual(success(1))
    expect(bench.defects).toContainEqual([
      "Leases, what is due",
      expect.objectContaining({ message: expect.stringMatching(/still due at the same time/) }),
    ])
  })

  it("a service that stays due is reported as a defect, once, and does not block the log", () => {
    const stuck = {
      ...Leases,
      deadlines: {
        ...Leases.deadlines,
        next: () => 5,
        *onDue(entries: object) {
          return [entries]
        },
      },
    }
    const bench = Bench.ofCommands(stuck)
    const session = bench.open()
    bench.nowMs = 6
    bench.apply()
    bench.apply()
    expect(bench.defects).toEqual([[
      "Leases, what is due",
      expect.objectContaining({ message: expect.stringMatching(/still due/) }),
    ]])
    const other = Bench.ofCommands(stuck)
    other.restore(Image.decode(bench.image))
    other.nowMs = bench.nowMs
    for (const one of [bench, other]) {
      one.apply()
      expect(one.call(session, "Leases.Put", { key: "a", value: "", forMs: 1 })).toEqual(success(1))
    }
    expect(other.image).toEqual(bench.image)
  })
})

/** Applies a long mixture of all kinds of entries. */
const script = (bench: Bench, from: number, to: number): void => {
  for (let step = from; step < to; step++) {
    bench.nowMs = step * 700
    const session = bench.machine.sessions.image.at(step % 3)?.id ?? "none"
    bench.apply(
      ...(step % 10 === 0 ? [Open({ nonce: `${step}` })] : []),
      Call({
        session,
        request: step,
        settled: Math.max(step - 5, 0),
        service: "Misfit",
        procedure: "Look",
        payload: null,
      }),
      Call({
        session,
        request: step + 1000,
        settled: Math.max(step - 5, 0),
        service: "Leases",
        procedure: "Put",
        payload: { key: `${step % 7}k`, value: "🙂".repeat(step % 5), forMs: (step % 4) * 1000 },
      }),
      Call({
        session,
        request: step + 2000,
        settled: 0,
        service: "Misfit",
        procedure: "Do",
        payload: { what: step % 2 === 0 ? "throw" : "suspend" },
      }),
      KeepAlive({ session }),
    )
  }
}

describe("StateMachine: images", () => {
  it("machines that applied the same batches have the same image", () => {
    const [one, other] = [new Bench(Counter, Leases, Misfit), new Bench(Misfit, Leases, Counter)]
    script(one, 0, 300)
    script(other, 0, 300)
    expect(one.image).toEqual(other.image)
    expect(one.machine.sessions.size).toBeGreaterThan(2)
  })

  it("a machine restored from an image continues like the original, to the same image", () => {
    const one = new Bench(Counter, Leases, Misfit)
    script(one, 0, 150)
    const other = new Bench(Counter, Leases, Misfit)
    script(other, 0, 20)
    other.restore(Image.decode(one.image))
    expect(other.image).toEqual(one.image)
    expect(other.machine.due).toBe(one.machine.due)
    script(one, 150, 300)
    script(other, 150, 300)
    expect(other.image).toEqual(one.image)
  })

  it("an image holds answers, so a request from before the snapshot takes effect once", () => {
    const one = new Bench(Counter)
    const session = one.open()
    one.call(session, "Counter.Add", { by: 3 }, { request: 0 })
    const other = new Bench(Counter)
    other.restore(Image.decode(one.image))
    expect(other.call(session, "Counter.Add", { by: 3 }, { request: 0 })).toEqual(success(3))
    expect(other.query("Counter.Get")).toEqual({ _tag: "Success", value: 3 })
  })

  it("a service that is missing from an image starts with its initial state", () => {
    const one = new Bench(Counter)
    one.call(one.open(), "Counter.Add", { by: 3 })
    const other = new Bench(Counter, Misfit)
    other.restore(Image.decode(one.image))
    expect(other.query("Misfit.Peek", { change: false })).toEqual({ _tag: "Success", value: 7 })
    expect(other.query("Counter.Get")).toEqual({ _tag: "Success", value: 3 })
  })

  it("an image of commands with a service that this replica lacks is refused", () => {
    const [one, other] = [Bench.ofCommands(Counter, Misfit), Bench.ofCommands(Misfit)]
    one.call(one.open(), "Counter.Add", { by: 3 })
    expect(() => other.restore(Image.decode(one.image))).toThrow(/service "Counter"/)
  })

  it("an image is cut into parts, but never within a character", () => {
    const bench = new Bench(Leases)
    bench.call(bench.open(), "Leases.Put", { key: "a", value: "🙂".repeat(500), forMs: 1 })
    const parts = Image.encode(bench.contents, 64)
    expect(parts.length).toBeGreaterThan(15)
    for (const part of parts.slice(1)) {
      expect(part.length).toBeLessThanOrEqual(64)
      expect(part.isWellFormed()).toBe(true)
    }
    expect(Image.decode(parts)).toEqual(bench.contents)
  })

  it("an image of format 3 has this shape: if you change it, increment the format, so that other versions notice", () => {
    const bench = new Bench(Counter)
    // Only versions that know later rules get the snapshots that name them.
    bench.rules = 1
    bench.call(bench.open(), "Counter.Add", { by: 3 }, { request: 0 })
    const [header = "", ...body] = bench.image
    expect(JSON.parse(header)).toMatchObject({ format: "synod services", version: 3 })
    expect(body.join("")).toBe(
      `{"nowMs":0,"ordinal":2,"batches":2,"origin":"test","since":0,"limits":${JSON.stringify(standard)},` +
        `"sessions":[{"id":"0-n","settled":0,"usedMs":0,"answers":[[0,{"_tag":"Success","value":3}]]}],` +
        `"services":[{"name":"Counter","state":3,"due":null,"changes":{"first":1,"kept":[[3]],"epochs":[[1,3632233996]]}}]}`,
    )
    expect(Object.keys(standard)).toEqual([
      "sessionTimeToLiveMs",
      "sessions",
      "answersPerSession",
      "answersLength",
      "historyCalls",
      "historyLength",
    ])
  })

  it("an image whose state this version of a service cannot read is refused, and the service is named", () => {
    const image = new Bench(Counter).contents
    const services = image.services.map((service) => ({ ...service, state: "three" }))
    expect(() => new Bench(Counter).restore({ ...image, services }))
      .toThrow(
        /^the state of service "Counter" does not match its Schema: .+; start this node with the version .+ that wrote it, or let the Schema decode/,
      )
  })

  it("an image that is damaged, incomplete or of another format is refused, and the fault is named", () => {
    const bench = new Bench(Leases)
    bench.call(bench.open(), "Leases.Put", { key: "a", value: "wonder", forMs: 1 })
    const [header = "", ...body] = bench.image
    const cases: ReadonlyArray<readonly [ReadonlyArray<string>, RegExp]> = [
      [[header, ...body.map((part) => part.replace("wonder", "wander"))], /checksum does not match/],
      [[header], /it has 0 of \d+ characters/],
      [[header, ...body, ...body], /it has \d+ of \d+ characters/],
      [
        [header.replace(`"version":6`, `"version":9`), ...body],
        /format 9, and this version reads 8.+run a newer version/,
      ],
      [
        [header.replace(`"version":6`, `"version":2`), ...body],
        /format 2, and this version reads 8.+run the older version/,
      ],
      [
        Image.encode({ ...bench.contents, nowMs: -1 }),
        /claims format 6, but does not match it: .+; run the program/s,
      ],
      [["{}", ...body], /no valid header/],
      [["{", ...body], /header is damaged/],
      [[], /header is damaged/],
    ]
    for (const [parts, problem] of cases) expect(() => Image.decode(parts)).toThrow(problem)
  })
})

describe("StateMachine: void batches", () => {
  const tick = (origin: string, seen: number, nowMs: number) => ({ ...batch(nowMs, []), origin, seen })

  it("a batch is void, and moves no time, if its proposer had missed another node's batch (Kung and Robinson 1981)", () => {
    const { commands, machine } = new Bench(Counter)
    const applied = [
      tick("a", 0, 100),
      // Batches of one proposer may follow each other without waiting.
      tick("a", 0, 101),
      tick("b", 2, 50),
      tick("b", 2, 51),
      // The first proposer is late now, whether it had applied some of the other's batches or none.
      tick("a", 2, 900),
      tick("a", 3, 901),
      // A void batch makes no later one void.
      tick("b", 3, 102),
      tick("a", 5, 103),
      tick("a", 5, 104),
      tick("b", 5, 902),
    ].map((one) => commands.apply(one) !== undefined)
    expect(applied).toEqual([true, true, true, true, false, false, true, true, true, false])
    expect([machine.nowMs, machine.batches]).toEqual([104, 7])
  })

  it("a void batch has no effect", () => {
    const bench = new Bench(Counter)
    const session = bench.open()
    const add = Call({ session, request: 0, settled: 0, service: "Counter", procedure: "Add", payload: { by: 1 } })
    const { image } = bench
    expect(bench.driver.apply({ ...batch(5, [add, Open({ nonce: "m" })]), origin: "late" })).toBeUndefined()
    expect(bench.image).toEqual(image)
  })

  it("a machine restored from an image finds the same batches void", () => {
    const [one, other] = [new Bench(Counter), new Bench(Counter)]
    for (const late of [tick("a", 0, 100), tick("b", 1, 101)]) one.commands.apply(late)
    other.restore(one.contents)
    expect(other.commands.apply(tick("a", 1, 900))).toBeUndefined()
    expect(other.commands.apply(tick("b", 1, 102))?.answers).toEqual([])
  })
})

describe("StateMachine: time", () => {
  it("a batch with an earlier time does not set the machine back", () => {
    const bench = new Bench(Counter)
    bench.commands.apply(batch(500, []))
    bench.commands.apply(batch(100, []))
    expect(bench.machine.nowMs).toBe(500)
  })
})
