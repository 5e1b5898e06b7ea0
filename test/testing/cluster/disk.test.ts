/** A simulated disk as the disk of a server, whose roles and whose record of the cluster sync independently. */
import { expect, it } from "@effect/vitest"
import { Effect, Option, Random } from "effect"
import { parse } from "../../../src/serve/settings/load.ts"
import { Storage } from "../../../src/storage/mod.ts"
import { ProcessDisk } from "../../../src/testing/cluster/Site.ts"
import { Disk } from "../../../src/testing/simulation/Disk.ts"
import { set } from "../../storage/model.ts"
import { simulate } from "../../support/simulate.ts"

const settings = parse({ node: "a", members: "a=a:1:2", secret: "unused", directory: "unused", disk: "new" })

it.effect.each([
  { fault: "is torn", begin: (disk: Disk) => disk.tearNextSync(() => {}) },
  { fault: "fails", begin: (disk: Disk) => disk.failNextSync() },
])("No sync succeeds beside one that $fault", ({ begin }) =>
  simulate(Effect.gen(function* () {
    const hardware = new Disk("10 millis", yield* Random.Random)
    const { disk } = yield* new ProcessDisk(hardware.storage).mounted
    const { sync, write } = yield* Effect.provide(Storage, disk.open(yield* settings))
    begin(hardware)
    write([set("cell", 1)])
    const succeeds = Effect.map(Effect.option(Effect.timeout(sync, "1 second")), Option.isSome)
    expect(yield* Effect.all([succeeds, succeeds], { concurrency: 2 })).toEqual([false, false])
  })))
