/** Nodes that delete their records, beside what the releases allowed: their nodes, and disks written for them. */
import { describe, expect } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Storage, type StorageService, type Write } from "../../../src/storage/mod.ts"
import { leftovers } from "../../../src/testing/campaign/commit.ts"
import { type CommitProtocol, twoPhase } from "../../../src/testing/campaign/commitProtocols.ts"
import { a, everywhere, members, notebook, settle, start, x, y } from "./cluster.ts"
import { simulated } from "./conformance.ts"

/** A user's class that stores JSON. It cannot store `undefined`. */
class OwnStorage implements StorageService {
  readonly #disk: StorageService

  constructor(disk: StorageService) {
    this.#disk = disk
  }

  get load() {
    return this.#disk.load
  }

  write(writes: ReadonlyArray<Write>) {
    this.#disk.write(
      writes.map((one) => "value" in one ? { ...one, value: JSON.parse(JSON.stringify(one.value)) } : one),
    )
  }

  get sync() {
    return this.#disk.sync
  }
}

describe("A Storage that does not delete cells", () => {
  const onOwnStorage: CommitProtocol = {
    ...twoPhase,
    layer: (options) => Layer.updateService(twoPhase.layer(options), Storage, (disk) => new OwnStorage(disk)),
  }

  simulated("keeps the records of ended transactions, and its node works as before", function* () {
    const { cluster, commit, replay, states, steps } = yield* start(onOwnStorage)
    expect([yield* commit("t"), yield* states("t")]).toEqual(["committed", everywhere("committed")])
    expect(leftovers(cluster, new Set(["t"]))).toContain("Participant.status/x#0/t at y")
    const before = steps()
    yield* Effect.forEach(members, cluster.restart)
    yield* Effect.andThen(replay, settle)
    expect([steps(), yield* commit("t"), yield* commit("next")]).toEqual([before, "committed", "committed"])
  })

  simulated("is refused with `keepOutcomes`", function* () {
    const refusal = yield* Effect.exit(start(onOwnStorage, undefined, { keepOutcomes: "1 hour" }))
    expect(String(refusal)).toContain("keepOutcomes needs a Storage that deletes cells")
  })
})

describe("An upgraded node, whose resource has prepared a transaction of a newer node under its numbered name,", () => {
  const upgraded = Effect.fnUntraced(function* (cells: Record<string, Record<string, unknown>>) {
    const { calls, resource } = notebook()
    const { cluster } = yield* start(twoPhase, () => resource)
    for (const node of [a, y]) {
      yield* cluster.crash(node)
      cluster.hardware(node).disk.putBack({ cells: new Map(Object.entries(cells[node] ?? {})), logs: new Map() })
    }
    yield* resource.prepare("x#0/t", null)
    yield* Effect.andThen(Effect.forEach([a, y], cluster.restart), settle)
    return calls.slice(1)
  })

  simulated("commits it if the others have", function* () {
    const calls = yield* upgraded({
      a: { "Coordinator.decision/x#0/t": { commit: [x, y] } },
      y: {
        "Participant.status/x#0/t": "prepared",
        "Participant.transaction/x#0/t": { participants: [x, y], parts: [] },
      },
    })
    expect(calls).toEqual(["commit x#0/t"])
  })

  simulated("aborts it if its yes never left", function* () {
    expect(yield* upgraded({})).toEqual(["abort x#0/t"])
  })
})
