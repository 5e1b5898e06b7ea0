/** `synod messages`. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Context, Effect, FileSystem, Layer, References, Schema, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { Actor, Job, WebSocketClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { keyOf } from "../../src/actors/Outbox.ts"
import { fingerprintOf } from "../../src/actors/timers.ts"
import { Json } from "../../src/cli/output.ts"
import * as Messages from "../../src/cli/work/messages.ts"
import type { StoreCall } from "../../src/cli/work/Store.ts"
import {
  admin,
  entries,
  Inbox,
  inbox,
  inCluster,
  Refused,
  Room,
  room,
  run,
  script,
  textsOf,
} from "../actors/fixture.ts"
import { deployed } from "../serve/fixture.ts"
import { command } from "./inProcess.ts"
import { freePorts } from "./program.ts"

/** All lines that a command prints, with its error last, and without the padding of tables. */
const said = (command: StoreCall<void>, isJson = false) =>
  Effect.gen(function* () {
    const error = yield* Effect.match(command, { onSuccess: () => [], onFailure: ({ message }) => [message] })
    const all = [...yield* TestConsole.logLines, ...yield* TestConsole.errorLines, ...error]
    return all.join("\n").replace(/ +/g, " ").split("\n").filter((line) => !line.startsWith("| -"))
  }).pipe(
    Effect.provideService(Json, isJson),
    Effect.provide([Stdio.layerTest({}), TestConsole.layer], { local: true }),
    Effect.delay(50),
  )

const listed = (wantsAll = false) =>
  Effect.map(
    said(Messages.list(undefined, wantsAll, 1000), true),
    (lines) => lines.filter(Boolean).map((line) => JSON.parse(line)),
  )

const send = (to: string, ...texts: ReadonlyArray<string>) =>
  run(() => Effect.forEach(texts, (text) => Inbox.send(to).Put({ text }), { discard: true }))

/** Inboxes die of texts that begin with "bug", and refuse those that begin with "no", until they are mended. */
const broken = () => {
  const world = { isMended: false }
  const fate = (text: string) =>
    world.isMended
      ? Effect.void
      : text.startsWith("bug")
      ? Effect.die(new Error(text))
      : text.startsWith("no")
      ? Effect.fail(new Refused())
      : Effect.void
  return { world, services: [room(), inbox(fate)] }
}

const hall = 'Room {"team":"acme","name":"hall"}'

inCluster("lists what is stuck or has failed, and users' text cannot steer the terminal", function* () {
  expect(yield* said(Messages.list(undefined, false, 9))).toEqual(["no message, timer or job is stuck or has failed"])
  yield* send("a\u202e", "no", "bug\u001b[2J", "behind")
  const [failed, stuck, waiting] = yield* listed(true)
  expect(yield* said(Messages.list("Room", false, 9))).toEqual([
    "| id | kind | state | sender | receiver | procedure | attempts | error |",
    `| ${failed.id} | message | failed | ${hall} | Inbox "a\\u202e" | Put | 1 | {"_tag":"Refused"} |`,
    expect.stringMatching(/^\| [0-9a-f]{12} \| message \| stuck \| .* \| 1 \| .*bug\\u001b\[2J \|$/),
  ])
  expect(waiting).toMatchObject({ state: "waiting", receiver: { key: "a\u202e" }, payload: { text: "behind" } })
  const shown = yield* said(Messages.show(undefined, stuck.id))
  expect(shown).toContain('payload {"text":"bug\\u001b[2J"}')
  expect(shown.join("")).not.toMatch(/[\p{Cc}\u202e]/u)
  expect(yield* said(Messages.list("Inbox", true, 9))).toEqual([
    "no message, timer or job waits",
    "--type names the sender of a message, not its receiver.",
  ])
  expect((yield* said(Messages.list(undefined, true, 2))).at(-1)).toContain("Raise --limit")
  expect(yield* said(Messages.list("room", false, 9))).toEqual(['there is no type of actor "room": use Inbox, Room'])
}, { services: broken().services })

const first = broken()

inCluster("discards or retries one message by its id", function* () {
  yield* send("a", "no", "bug", "behind")
  const [failed, stuck, waiting] = yield* listed(true)
  expect(yield* said(Messages.retry(undefined, waiting.id))).toEqual([expect.stringContaining("only waits")])
  expect(yield* said(Messages.discard(undefined, stuck.id))).toEqual(["the message is discarded"])
  expect(yield* said(Messages.discard(undefined, stuck.id))).toEqual([expect.stringContaining("no message, timer")])
  expect(yield* textsOf("a")).toEqual(["behind"])
  first.world.isMended = true
  expect(yield* said(Messages.retry("Room", failed.id))).toEqual(["the message is tried again"])
  expect(yield* textsOf("a")).toEqual(["behind", "no"])
}, { services: first.services })

const second = broken()

inCluster("retries all of a type once and in their order, also beyond one page", function* () {
  const texts = Array.from({ length: 105 }, (_, n) => `no ${n}`)
  yield* send("a", ...texts)
  yield* Effect.sleep("5 seconds")
  expect(yield* said(Messages.retryAll("Room"), true)).toEqual(['{"retried":105}'])
  yield* Effect.sleep("5 seconds")
  second.world.isMended = true
  expect(yield* said(Messages.retryAll("Room"))).toEqual(["105 messages tried again"])
  yield* Effect.sleep("5 seconds")
  expect([yield* textsOf("a"), yield* listed()]).toEqual([texts, []])
}, { services: second.services })

const third = broken()

inCluster("a retry of all leaves out a message whose keys fit into no call, and a purge deletes it", function* () {
  yield* Effect.all([send("a".repeat(1_100_000), "no"), send("b", "no")])
  yield* Effect.sleep("1 second")
  third.world.isMended = true
  expect(yield* said(Messages.retryAll("Room"))).toEqual([
    "1 message tried again",
    expect.stringContaining("Left out: 1"),
  ])
  expect(yield* textsOf("b")).toEqual(["no"])
  expect(yield* said(Messages.purge("Room", '{"team":"acme","name":"hall"}', true), true)).toEqual(['{"discarded":1}'])
}, { services: third.services })

inCluster("purges the backlog of one actor, and leaves its timers and the messages of others", function* () {
  yield* send("a", "no", "bug", ...Array.from({ length: 600 }, (_, n) => `behind ${n}`))
  yield* run((room) => room.timer("close", { at: 1e13 }).Run({ script: 0 }))
  yield* run(() => Inbox.send("a").Put({ text: "bug" }), { team: "acme", name: "attic" })
  const key = '{ "team": "acme", "name": "hall" }'
  expect(yield* said(Messages.purge("Room", key, false))).toEqual([
    "nothing was deleted: add --yes to delete that actor's backlog of 602",
  ])
  expect(yield* said(Messages.purge("Room", "hall", true))).toEqual([
    expect.stringContaining("nothing was deleted"),
    expect.stringContaining("Write the key"),
  ])
  expect(yield* said(Messages.purge("Room", key, true), true)).toEqual(['{"discarded":602}'])
  const left = (yield* listed(true)).map(({ kind, sender }) => `${kind} of ${sender.key.name}`)
  expect(left).toEqual(["message of attic", "timer of hall"])
  expect(yield* textsOf("a")).toEqual([])
}, { services: broken().services })

inCluster("a purge takes the fields of a key in any order, but no key with other fields", function* () {
  yield* send("a", "no", "bug")
  expect(yield* said(Messages.purge("Room", '{"name":"hall","team":"acme","floor":1}', true), true))
    .toContain('{"discarded":0}')
  expect(yield* said(Messages.purge("Room", '{"name":"hall","team":"acme"}', true), true)).toEqual(['{"discarded":2}'])
}, { services: broken().services })

inCluster("a purge ends an actor that keeps sending to itself", function* () {
  let steps = 0
  const step: { script: number } = script((room) =>
    Effect.andThen(Effect.sync(() => steps++), Room.send(room.key).Run(step))
  )
  yield* run((room) => Room.send(room.key).Run(step))
  expect(yield* said(Messages.purge("Room", '{"team":"acme","name":"hall"}', true))).toEqual([
    "that actor's backlog of 1 is deleted",
  ])
  const before = steps
  yield* Effect.sleep("1 second")
  expect([before > 1, steps, yield* listed(true)]).toEqual([true, before, []])
})

it.live("the command line finds a timer of a running node, and discards it", () =>
  Effect.gen(function* () {
    const [directory, port] = [yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped(), freePorts()]
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: "a secret that is long enough", directory }
    yield* Layer.build(deployed({ ...settings, disk: "new" }, { services: [room(), inbox()] }))
    const set = run((room) => room.timer("close", { at: 1e13, every: "1 day" }).Run({ script: 0 }))
    yield* Effect.provide(set, WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port}`] }))
    const messages = (...args: ReadonlyArray<string>) =>
      Effect.promise(() => command("messages", ...args, "--nodes", `127.0.0.1:${port}`))
    const timer = JSON.parse((yield* messages("list", "--all", "--json")).out)
    expect(timer).toMatchObject({ kind: "timer", timer: "close", due: "2286-11-20T17:46:40.000Z" })
    expect(yield* messages("retry")).toMatchObject({ code: 1, err: expect.stringContaining("Give an id, or --type") })
    expect(yield* messages("retry", "--type", "Room")).toMatchObject({ code: 0, out: "0 messages tried again" })
    expect(yield* messages("purge", "--type", "Room", "--sender", JSON.stringify(timer.sender.key), "--yes"))
      .toMatchObject({ code: 0, out: expect.stringContaining("nothing was deleted") })
    expect(yield* messages("discard", timer.id)).toMatchObject({
      code: 0,
      out: "the timer is discarded, and will not repeat",
    })
    expect((yield* messages("show", timer.id)).code).toBe(1)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), Effect.provide(NodeFileSystem.layer)))

inCluster("a type that cannot be served is named, and hides no message of the others", function* () {
  yield* send("a", "yes", "no")
  const [{ id }] = yield* listed()
  const handlers = { Put: () => Effect.void, Ring: () => Effect.void, Texts: () => Effect.succeed([]) }
  const rekeyed = Actor.implement(Actor.make("Inbox", { key: Schema.Int, rpcs: Inbox.rpcs }), { handlers })
  yield* (yield* TestCluster).deploy([room(), rekeyed])
  const problem = expect.stringMatching(/^cannot read the messages of Inbox: .*cannot read its data/)
  const lines = yield* said(Messages.list(undefined, false, 9))
  expect(lines).toEqual([expect.stringContaining("| id |"), expect.stringContaining(id), problem])
  expect(yield* said(Messages.discard(undefined, id))).toEqual(["the message is discarded"])
  expect(yield* said(Messages.discard(undefined, id))).toEqual([problem])
  expect(yield* said(Messages.list(undefined, false, 9))).toEqual([problem])
}, { services: broken().services })

const Half = Job.make("Half", { payload: Schema.Null, success: Schema.Int, run: () => Effect.succeed(0.5) })

inCluster("a retry of a result that the nodes cannot read says that it stays aside", function* () {
  yield* Effect.andThen(run(() => Half.enqueue(null)), Effect.sleep("2 seconds"))
  const [{ id }] = yield* listed()
  expect(yield* said(Messages.retry(undefined, id))).toEqual([expect.stringContaining("it stays aside")])
  expect(yield* said(Messages.retryAll("Room"))).toEqual([
    "0 messages tried again",
    expect.stringContaining("cannot read 1 message"),
  ])
}, { services: [room([Half], { onResult: { Half: () => Effect.void } }), inbox()] })

inCluster("a list says that messages are on their way to a partition that is down", function* () {
  const other = yield* Effect.provide(TestCluster, (yield* TestCluster).other("partition-1"))
  const list = said(Messages.list(undefined, true, 9))
  expect(yield* list).toEqual(["no message, timer or job waits"])
  yield* Effect.forEach(other.nodes, other.crash)
  // Eve lives in the first partition, and Ann in the second.
  yield* run(() => Inbox.send("ann").Put({ text: "hello" }), { team: "eve", name: "hall" })
  expect(yield* list).toEqual([
    expect.stringContaining("from Room are on their way"),
    expect.stringContaining("partition 1"),
  ])
}, { partitions: 2 })

class Caller extends Context.Service<Caller, string>()("Caller") {}

inCluster("shows the caller that a message carries", function* () {
  yield* run(() => Effect.provideService(Inbox.send("a").Put({ text: "no" }), Caller, "ann"))
  const [{ id }] = yield* listed()
  expect(yield* said(Messages.show(undefined, id))).toContain('caller {"Caller":"ann"}')
  expect(JSON.parse((yield* said(Messages.show(undefined, id), true))[0]!).caller).toEqual({ Caller: "ann" })
}, { services: [room([], { provided: { Caller: Schema.String } }), inbox(() => new Refused())] })

inCluster("the id of a stuck timer does not name the healthy one that has replaced it", function* () {
  let isBroken = true
  const tick = script(() => isBroken ? Effect.die("a bug") : Effect.void)
  const set = run((room) => room.timer("next", { every: "1 second" }).Run(tick))
  yield* Effect.andThen(set, Effect.sleep(1500))
  const [[{ id }], [stuck]] = [yield* listed(), yield* entries]
  isBroken = false
  yield* set
  expect((yield* said(Messages.discard(undefined, id))).join()).toContain("no message, timer or job has the id")
  // A command that has found the entry just before.
  expect(yield* (yield* admin)._discard({ entry: keyOf(stuck!), timer: fingerprintOf(stuck!)! })).toBe(false)
  const [earlier] = yield* listed(true)
  yield* set
  expect((yield* said(Messages.discard(undefined, earlier.id))).join()).toContain("no message, timer or job has the id")
  const [healthy] = yield* listed(true)
  yield* Effect.sleep(2500)
  expect((yield* said(Messages.discard(undefined, healthy.id))).join()).toContain("the timer is discarded")
})
