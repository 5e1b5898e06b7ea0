/** Faults that Synod has had. Each takes its fix out again. */
import type { Edit } from "../../slips/Slip.ts"

export const slips: Readonly<Record<string, ReadonlyArray<Edit>>> = {
  "a backup has a finished job without its effect": [{
    file: "src/partitions/machine/PartitionState.ts",
    from: "(takesLocks || isSealedOut || ",
    to: "(takesLocks || ",
  }],
  "a canary pins a partition key that no version can meet": [{
    file: "src/partitions/machine/fit.ts",
    from: "hasOtherKey(service, samples) &&\n",
    to: "false &&\n",
  }],
  "the order of a key's fields chooses the partition": [{
    file: "src/actors/PartitionKey.ts",
    from: "this.keys.inOrder(key)",
    to: "key",
  }],
  "partitions that have all moved name no cure": [{
    file: "src/partitions/operator/survey.ts",
    from: ", ...answers.length === 0 ? [ifMoved] : []]",
    to: "]",
  }],
  "a renamed variable in a partition key stops its actors": [{
    file: "src/partitions/keys/fingerprint.ts",
    from: 'captured(fn, "by scope")',
    to: 'captured(fn, "by spelling")',
  }],
  "resume leaves a removed partition in the directory": [{
    file: "src/partitions/operator/resume.ts",
    from: "if (gone === undefined) continue",
    to: "continue",
  }],
  "a retired type of actor blocks every split": [{
    file: "src/partitions/machine/Transfer.ts",
    from: "if (tablesWithin(stored).every(({ rows }) => rows.size === 0)) continue",
    to: "",
  }],
  "two splits at once give two partitions one number": [{
    file: "src/partitions/node/split.ts",
    from: "(yield* isNumberTaken(duty, target))",
    to: "false",
  }],
  "old clients keep looking for a partition that a restore has removed": [{
    file: "src/partitions/client/Router.ts",
    from: "isOut ? Stream.fromEffect(search) : Stream.empty",
    to: "Stream.empty",
  }],
  "a new type takes its partition key without asking the other partitions": [{
    file: "src/partitions/node/keys.ts",
    from: "isFirst(duty) && (yield* findRival(duty, name)) === undefined",
    to: "true",
  }],
  "a restored partition says that it serves until its first batch": [{
    file: "src/partitions/node/LocalPartition.ts",
    from: "machine.unchecked = unidentified",
    to: "machine.unchecked = starting",
  }],
}
