/**
 * What a replica has installed of a service. It needs none of the service's code, and the node may have none.
 *
 * @module
 */
import { Schema } from "effect"
import type { Stored } from "../../model/table/Rows.ts"
import type { ServiceDigest } from "../wire/Status.ts"
import { ChangeHistory, ChangesImage, type TopicFinder } from "./Changes.ts"
import { Due, nothingDue } from "./due/DueWork.ts"
import type { Work } from "./snapshot/Work.ts"
import { imageOf, restoring, StoredImage } from "./stored/image.ts"
import { type Move, withMoves } from "./stored/moves.ts"
import { apply } from "./stored/Patch.ts"
import { difference } from "./stored/Stored.ts"
import { type Data, rawIn, unused } from "./stored/StoredState.ts"
import type { ServiceWrite } from "./WriteSet.ts"

/** The part of a snapshot for a service, under rules with write sets. */
export const RecordImage = Schema.Struct({
  name: Schema.String,
  state: Schema.optionalKey(StoredImage),
  migrations: Schema.Array(Schema.String),
  due: Due,
  changes: ChangesImage,
})
export type RecordImage = typeof RecordImage.Type

/** Stands in for a digest of the Schemas. Raise it with every change to the way in which stored states are digested. */
const digestMethod = 1

/** The installed data, due times and changes of one service. */
export class ServiceRecord {
  data: Data = unused
  due: Due = nothingDue
  /** Whether a command of an older log has used it. Then the first leader stores its state, even if that is the initial one. */
  isUsed = false
  readonly name: string
  readonly history: ChangeHistory
  private digested: Stored | undefined
  private sum = 0

  constructor(name: string, history: ChangeHistory) {
    this.name = name
    this.history = history
  }

  static *restoring(
    { changes, due, migrations, name, state }: RecordImage,
    topicFinder: TopicFinder,
  ): Work<ServiceRecord> {
    const record = new ServiceRecord(name, new ChangeHistory(topicFinder, changes))
    record.data = { stored: state === undefined ? undefined : yield* restoring(state), migrations }
    record.due = due
    return record
  }

  /** Whether there is nothing to keep. */
  get isEmpty(): boolean {
    const { data, due, history } = this
    return data.stored === undefined && history.isUnused && due.atMs === null && due.dateMs === null
  }

  /** Its image, with this in place of its state. */
  imageWith(stored: Stored | undefined = this.data.stored): RecordImage {
    const { data: { migrations }, due, history, name } = this
    return { name, ...stored !== undefined && { state: imageOf(stored) }, migrations, due, changes: history.image }
  }

  /** The cost follows the change since the last digest. */
  digest(): ServiceDigest {
    const { data: { stored }, history, name } = this
    this.sum = this.sum + difference(stored, this.digested) | 0
    this.digested = stored
    return {
      name,
      schemas: digestMethod,
      state: rawIn(stored) === undefined ? this.sum : null,
      outputs: history.next | 0,
    }
  }

  /** `known` is the data to which the write leads, if this node has evaluated it. */
  install(write: ServiceWrite, known: Data | undefined): void {
    const { due = this.due, migrations = this.data.migrations, moves, patch } = write
    if (moves !== undefined) this.move(moves)
    const { stored } = this.data
    this.data = known ?? { stored: patch === undefined ? stored : apply(patch, stored), migrations }
    this.due = due
  }

  /** A digest compares what is at the same place. If a table both moved and changed between two, it would read all rows. */
  private move(moves: ReadonlyArray<Move>): void {
    this.digest()
    this.data = { stored: withMoves(this.data.stored, moves), migrations: this.data.migrations }
    this.digest()
  }
}
