/** A cluster that writes all the time, and makes snapshots much faster than a slow link carries one. */
import { Effect, Stream } from "effect"
import { Slot } from "../../../src/model/mod.ts"
import { Link, MemoryNetwork } from "../../../src/network/mod.ts"
import type { ReplicatedLogService } from "../../../src/protocols/mod.ts"
import { delayMs } from "../../support/simulate.ts"

/** How many parts each snapshot has. */
export const parts = 12

/** Every message from and to this node takes `ms`. */
export const slowDown = (node: string, ms: number) =>
  Effect.flatMap(
    MemoryNetwork,
    ({ setLinks }) =>
      setLinks((from, to) => ({ ...Link.perfect, delay: Link.constant(from === node || to === node ? ms : delayMs) })),
  )

/** A snapshot of everything that this node knows to be decided. */
export const compactAll = (log: ReplicatedLogService) =>
  Effect.flatMap(
    log.status,
    ({ decided: end }) =>
      log.compact({ end, parts: Array.from({ length: parts }, (_, index) => `piece of state ${end}.${index}`) }),
  )

/** Proposes a command every 40 ms. Each of the nodes makes a snapshot after every slot. */
export const writeAndCompact = Effect.fnUntraced(
  function* (logs: readonly [ReplicatedLogService, ...ReadonlyArray<ReplicatedLogService>]) {
    yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.forkScoped(Effect.ignore(logs[0].propose("w"))), 40)))
    for (const log of logs) {
      const next = Effect.flatMap(
        log.status,
        ({ decided }) => Stream.runHead(log.decidedSlots(Slot.Slot.make(decided))),
      )
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.ignore(next), compactAll(log))))
    }
    yield* Effect.sleep(500)
  },
)
