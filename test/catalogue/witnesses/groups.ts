/** Witnesses on process groups. The checks of virtual synchrony judge what the processes of a script have read. */
import { Effect, Exit, Latch, Layer, Option, Schema, Scope, Stream } from "effect"
import { OutcomeUnknown } from "../../../src/replicated/client/errors.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../src/replicated/client/ReplicatedClientService.ts"
import type { Event } from "../../../src/services/groups/Member.ts"
import * as ProcessGroup from "../../../src/services/groups/ProcessGroup.ts"
import { ProcessGroups } from "../../../src/services/groups/service.ts"
import { Message, type multicast, type ProcessHistory, violations } from "../../../src/testing/builtin/multicast.ts"
import type { Deployment } from "../../../src/testing/campaign/node/Deployment.ts"
import { connect, quiet } from "./deployed.ts"
import { onService } from "./services.ts"
import { type Steps, until, type Witness } from "./Witness.ts"

type Bug = NonNullable<Parameters<typeof multicast>[0]>

const State = Schema.Struct({ founder: Schema.String, messages: Schema.Array(Schema.String) })

const groupOf = (name: string, founder: string) =>
  ProcessGroup.make(name, {
    message: Message,
    state: {
      schema: State,
      initial: { founder, messages: [] },
      apply: (state, { count, sender }) => ({ ...state, messages: [...state.messages, `${sender}#${count}`] }),
    },
  })

/** The way from a process to its cluster. */
class Line {
  /** While closed, no call leaves, and no change arrives. */
  readonly passage = Latch.makeUnsafe(true)
  losesNextSendAnswer = false

  around(own: ReplicatedClientService): ReplicatedClientService {
    const mayLose = (service: string, procedure: string) => {
      if (procedure !== "Send" || !this.losesNextSendAnswer) return Effect.void
      this.losesNextSendAnswer = false
      return Effect.fail(new OutcomeUnknown({ service, procedure, problem: "the script lost the answer" }))
    }
    return {
      ...own,
      call: (call) => Effect.tap(this.passage.whenOpen(own.call(call)), () => mayLose(call.service, call.procedure)),
      watch: (...asked) => Stream.tap(own.watch(...asked), () => this.passage.await),
    }
  }
}

/** Starts a process, and returns once it is in these groups. */
const start = Effect.fnUntraced(function* (deployment: Deployment, bug: Bug, history: ProcessHistory, groups: string) {
  const [{ events, name }, line, scope] = [history, new Line(), yield* Scope.fork(yield* Effect.scope)]
  const { client: planted = (same) => same } = bug
  const client = Layer.succeed(ReplicatedClient, planted(line.around((yield* connect(deployment)).client)))
  const process = yield* Layer.build(Layer.provide(ProcessGroup.layer({ timeToLive: "2 seconds" }), client))
  const members = yield* Effect.forEach(
    groups,
    (group) =>
      Effect.tap(groupOf(group, name).join({ name }), ({ inherited, self }) => {
        const state = Option.getOrElse(inherited, () => ({ founder: name, messages: [] }))
        return Effect.sync(() => history.members.set(group, { id: self.id, state }))
      }),
  ).pipe(Scope.provide(scope), Effect.provide(process))
  const read = Stream.runForEach(ProcessGroup.merge(...members), (event) => Effect.sync(() => events.push(event)))
  yield* Effect.forkIn(Effect.ignore(read), scope)
  let count = 0
  return {
    line,
    leave: Scope.close(scope, Exit.void),
    /** Returns once the process has got its own message back. */
    send: (group: string) =>
      Effect.flatMap(
        Effect.fromNullishOr(members[groups.indexOf(group)]),
        ({ send }) => send({ sender: name, count: ++count }),
      ),
    hasRead: (isAwaited: (event: Event<Message>) => boolean) => until(Effect.sync(() => events.some(isAwaited))),
  }
})

/** Each letter of `groups` names a group. */
export type Script = (process: (name: string, groups: string) => ReturnType<typeof start>) => Steps

/** A script on one node. */
export const onGroups = (script: Script, bug: Bug = {}): Witness => () => {
  const histories: Array<ProcessHistory> = []
  const look = () => groupOf("a", "").members
  const steps = (deployment: Deployment) =>
    script((name, groups) => {
      const history = { name, members: new Map(), events: [] }
      histories.push(history)
      return start(deployment, bug, history, groups)
    })
  const workload = () => ({ act: look, look, verdict: () => violations(histories) })
  return onService(bug.service ?? ProcessGroups, workload, { settings: quiet(1), steps })()
}

const isMessage = (count: number) => (event: Event<Message>) =>
  event._tag === "Delivery" && event.message.count === count

/** A process loses the answer to a message, repeats the call, and sends another. */
export const repeatedSend: Script = Effect.fnUntraced(function* (process) {
  const p = yield* process("p", "a")
  p.line.losesNextSendAnswer = true
  yield* p.send("a")
  yield* p.send("a")
  yield* p.hasRead(isMessage(2))
})

/** The youngest of three members falls silent, and is expelled. Then another one sends a message. */
export const expulsion: Script = Effect.fnUntraced(function* (process) {
  const [p, q, r] = [yield* process("p", "a"), yield* process("q", "a"), yield* process("r", "a")]
  yield* r.line.passage.close
  yield* q.hasRead((event) => event._tag === "View" && event.left.length > 0)
  yield* r.line.passage.open
  yield* q.send("a")
  yield* Effect.all([p.hasRead(isMessage(1)), q.hasRead(isMessage(1))])
})

/** The youngest of three members leaves. Then another one sends a message. */
export const messageAfterLeaving: Script = Effect.fnUntraced(function* (process) {
  const [p, q, r] = [yield* process("p", "a"), yield* process("q", "a"), yield* process("r", "a")]
  yield* r.leave
  yield* p.send("a")
  yield* Effect.all([p.hasRead(isMessage(1)), q.hasRead(isMessage(1))])
})

/** A process sends to one group, and then to another. A second process in both groups gets the two changes at once. */
export const twoGroupsAtOnce: Script = Effect.fnUntraced(function* (process) {
  const [p, q] = [yield* process("p", "ac"), yield* process("q", "ac")]
  yield* q.line.passage.close
  for (const [index, group] of ["c", "a"].entries()) {
    yield* Effect.andThen(p.send(group), p.hasRead(isMessage(index + 1)))
  }
  yield* Effect.sleep("50 millis")
  yield* q.line.passage.open
  yield* Effect.all([q.hasRead(isMessage(1)), q.hasRead(isMessage(2))])
})

/** A member sends a message. Then a newcomer inherits the state. */
export const newcomer: Script = Effect.fnUntraced(function* (process) {
  const p = yield* process("p", "a")
  yield* p.send("a")
  const q = yield* process("q", "a")
  yield* p.send("a")
  yield* Effect.all([p.hasRead(isMessage(2)), q.hasRead(isMessage(2))])
})
