/**
 * Remembers the answers to calls with a key, so that such a call takes effect once, whichever client repeats it. The key
 * is the `primaryKey` of a procedure, or the `Idempotency-Key` of an HTTP request.
 *
 * @module
 */
import { Cause, Schema } from "effect"
import { Sha256 } from "../../../internal/hashes.ts"
import { sortedTextOf } from "../../../model/Json.ts"
import * as Log from "../../../model/Log.ts"
import { compare, type Key as TreeKey } from "../../../model/table/Key.ts"
import * as Tree from "../../../model/table/tree.ts"
import * as SchemaCodec from "../../../runtime/SchemaCodec.ts"
import { Exit } from "../../wire/calls.ts"
import * as Form from "../callers/Form.ts"
import {
  guestShare,
  type Limits,
  longRememberedLength,
  maxForgottenPerBatch,
  rememberedKeyLength,
  rememberedMs,
  shareOfShortAnswers,
} from "../limits.ts"
import { Values } from "../callers/Provided.ts"
import type { Work } from "../snapshot/Work.ts"

const minuteMs = 60_000

const keyFields = {
  name: Schema.String,
  /** A repeated call must have this payload. If absent, any will do. */
  payload: Schema.optionalKey(Schema.String),
  /** Other forms of that payload. A repeated call needs only one form in common. A log of commands has none. */
  forms: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The address of the guest who calls. */
  guest: Schema.optionalKey(Schema.String),
  /**
   * What lets another version of the service find the key: the name that it would have without a caller, what middleware
   * has provided, and the JSON of its `Form`. Older versions of Synod drop it, and no entry's outcome depends on it.
   */
  caller: Schema.optionalKey(Schema.Struct({ shared: Schema.String, values: Values, form: Schema.String })),
  /** Set if only older versions of Synod look for this name. A log of commands has no such keys. */
  isAlias: Schema.optionalKey(Schema.Boolean),
  /** The service that has answered. Older versions of Synod drop it, and a log of commands never has it. */
  service: Schema.optionalKey(Schema.String),
}

/** The key of a call. Its name and its payload are digests, so they are short, and the log does not show what a client chose. */
export const Key = Schema.Struct(keyFields)
export type Key = typeof Key.Type

const digestOfText = (text: string): string => {
  const hash = new Sha256()
  hash.add(text)
  return hash.hex().slice(0, 32)
}

/** The first 128 bits of the SHA-256 of a value. */
export const digestOf = (json: Schema.Json): string => digestOfText(JSON.stringify(json))

/** What a key holds of its payload. In the other forms, the order of keys does not count. */
export const digestsOf = (json: Schema.Json, others: ReadonlyArray<Schema.Json>): Pick<Key, "payload" | "forms"> => {
  const text = JSON.stringify(json)
  const forms = [...new Set(others.map(sortedTextOf))].filter((other) => other !== text).map(digestOfText)
  return { payload: digestOfText(text), ...forms.length > 0 && { forms } }
}

const formsOf = ({ forms = [], payload }: Key): ReadonlyArray<string | undefined> => [payload, ...forms]

const haveSamePayload = (a: Key, b: Key): boolean => formsOf(a).some((form) => formsOf(b).includes(form))

interface Row extends Key {
  readonly untilMs: number
  /** Its length in a snapshot, in UTF-16 units, roughly. */
  readonly length: number
  readonly exit: Exit
}
const rows = SchemaCodec.make<Row>(
  Schema.Struct({ ...keyFields, untilMs: Schema.Natural, length: Schema.Natural, exit: Exit }),
)

const hasUnknownCaller = ({ caller, isAlias }: Row): boolean => caller === undefined && isAlias !== true

/** Where a row is among those of all callers. */
const positionOf = ({ form, shared, values }: NonNullable<Key["caller"]>, name: string): TreeKey => [
  shared,
  form,
  Form.placeOf(values, Form.parse(form)) + name,
]

/** The state of a key: its answer, "new" if the call must be applied now, or the reason why it must not be. */
export type Known = Exit | "new" | "reused" | "no room" | "omitted"

/** Stands for an answer that had no room. An older leader takes it for an error, and so does not run the call again either. */
const omission = "~the call with this key has been answered, but its answer was too long to be remembered"

const omitted: Pick<Row, "exit" | "length"> = { exit: { _tag: "Failure", error: omission }, length: omission.length }

const knownOf = ({ exit }: Row): Known => exit._tag === "Failure" && exit.error === omission ? "omitted" : exit

/**
 * The remembered answers. None is forgotten early: when there is no room, calls with new keys are refused. Guests have
 * room of their own, and an address is refused while it holds more of that than is still free.
 */
export class IdempotencyCache {
  private byName = Tree.loader<string>(compare)<Row>([], [])
  /** The rows that name their callers. Those that only their callers tell apart are next to each other. */
  private byCaller = Tree.loader<TreeKey>(compare)<Row>([], [])
  private unknownCallers = 0
  /** The oldest first. */
  private queue = Log.empty<Row>()
  private length = 0
  private guestsLength = 0
  private byGuest = new Map<string, number>()
  /** When the latest answer of each service expires. `undefined` stands for the answers that name none. */
  private untilMsByService = new Map<string | undefined, number>()

  /** A copy that can change by itself. It shares the rows, however many they are. */
  copy(): IdempotencyCache {
    const copy = new IdempotencyCache()
    copy.byName = this.byName.clone()
    copy.byCaller = this.byCaller.clone()
    copy.unknownCallers = this.unknownCallers
    copy.queue = this.queue
    copy.length = this.length
    copy.guestsLength = this.guestsLength
    copy.byGuest = new Map(this.byGuest)
    copy.untilMsByService = new Map(this.untilMsByService)
    return copy
  }

  /** Reads the part of a snapshot. */
  static *restoring(image: ReadonlyArray<unknown> = []): Work<IdempotencyCache> {
    const cache = new IdempotencyCache()
    for (const json of image) {
      const row = rows.decode(json)
      if (row._tag === "Failure") throw Cause.squash(row.cause)
      cache.add(row.value)
      yield row.value.length
    }
    return cache
  }

  get isEmpty(): boolean {
    return Log.isEmpty(this.queue)
  }

  /** When to drop old answers, if no batch comes before. Whole minutes spare the log an entry for each of them. */
  get nextExpiryMs(): number {
    return Math.ceil((this.oldest?.untilMs ?? Infinity) / minuteMs) * minuteMs
  }

  get image(): ReadonlyArray<unknown> {
    return Log.slice(this.queue, this.queue.firstIndex, this.queue.endIndex)
  }

  /** The answers from a position on, the oldest first. A position stays valid until a snapshot is restored. */
  *since(
    position: number,
  ): Generator<readonly [position: number, { readonly key: Key } & Pick<Row, "exit" | "length">]> {
    for (let at = Math.max(position, this.queue.firstIndex), row; (row = Log.get(this.queue, at)); at++) {
      const { exit, length, untilMs: _, ...key } = row
      yield [at, { key, exit, length: length - rememberedKeyLength }]
    }
  }

  knows({ name }: Key, nowMs: number): boolean {
    return this.answerTo(name, nowMs) !== undefined
  }

  /** Whether it remembers an answer of a service, or with `undefined`, one that names no service. */
  hasAnswerOf(service: string | undefined, nowMs: number): boolean {
    const untilMs = this.untilMsByService.get(service)
    return untilMs !== undefined && untilMs > nowMs
  }

  /** Whether a name is in use, if only as an alias. */
  hasName(name: string, nowMs: number): boolean {
    return (this.byName.get(name)?.untilMs ?? 0) > nowMs
  }

  /** Whether some answers come from an older version of Synod. */
  get hasUnknownCallers(): boolean {
    return this.unknownCallers > 0
  }

  /** Whether such an answer has this name. */
  hasUnknownCaller(name: string, nowMs: number): boolean {
    const row = this.answerTo(name, nowMs)
    return row !== undefined && hasUnknownCaller(row)
  }

  /** The forms of the callers that have used a key, as JSON. */
  *formsOf(shared: string): Generator<string> {
    const after = (form: string) => this.byCaller.nextHigherPair([shared, `${form}\0`])?.[1].caller
    for (let caller = after(""); caller?.shared === shared; caller = after(caller.form)) yield caller.form
  }

  /** The callers of one form that have used a key, and whose places begin with `start`. */
  *callersOf(
    shared: string,
    form: string,
    start: string,
    nowMs: number,
  ): Generator<{ readonly name: string; readonly caller: Form.Caller }> {
    const end: TreeKey = [shared, form, `${start}\uffff`]
    for (const [position, { caller, name, untilMs }] of this.byCaller.entries([shared, form, start])) {
      if (caller === undefined || compare(position, end) > 0) return
      if (untilMs > nowMs) yield { name, caller: { values: caller.values, form: Form.parse(form) } }
    }
  }

  /** The state of the first key that is not new, and the new keys before it. */
  find(keys: ReadonlyArray<Key>, nowMs: number, limits: Limits): readonly [Known, fresh: ReadonlyArray<Key>] {
    for (const [index, key] of keys.entries()) {
      const known = this.stateOf(key, nowMs, limits)
      if (known !== "new") return [known, keys.slice(0, index)]
    }
    return ["new", keys]
  }

  private answerTo(name: string, nowMs: number): Row | undefined {
    const row = this.byName.get(name)
    return row !== undefined && row.untilMs > nowMs && row.isAlias !== true ? row : undefined
  }

  private stateOf(key: Key, nowMs: number, { answersLength }: Limits): Known {
    const { guest, name } = key
    const row = this.answerTo(name, nowMs)
    if (row !== undefined) return haveSamePayload(row, key) ? knownOf(row) : "reused"
    const hasRoom = guest === undefined
      ? this.length < answersLength
      : (this.byGuest.get(guest) ?? 0) < answersLength * guestShare - this.guestsLength
    return hasRoom ? "new" : "no room"
  }

  /** What to remember of an answer. Otherwise a few long ones would keep out all keys for an hour. */
  fitting(
    { guest }: Key,
    { exit, length }: Pick<Row, "exit" | "length">,
    limits: Limits,
  ): Pick<Row, "exit" | "length"> {
    const room = guest === undefined ? limits.answersLength : limits.answersLength * guestShare
    const used = guest === undefined ? this.length : this.guestsLength
    const fits = length < longRememberedLength || used + length <= (1 - shareOfShortAnswers) * room
    return fits || exit._tag === "Died" ? { exit, length } : omitted
  }

  /** Remembers an answer of this length. A call that died has changed nothing, and may be tried again. */
  keep(key: Key, exit: Exit, length: number, nowMs: number): void {
    if (exit._tag !== "Died") {
      this.add({ ...key, untilMs: nowMs + rememberedMs, length: rememberedKeyLength + length, exit })
    }
  }

  /** Drops some of the answers whose time is over. */
  expire(nowMs: number): void {
    for (let dropped = 0; dropped < maxForgottenPerBatch; dropped++) {
      const row = this.oldest
      if (row === undefined || row.untilMs > nowMs) break
      this.queue = Log.dropBefore(this.queue, this.queue.firstIndex + 1)
      this.count(row, -row.length)
      if (hasUnknownCaller(row)) this.unknownCallers--
      if (this.byName.get(row.name) === row) this.unlist(row)
    }
  }

  private get oldest(): Row | undefined {
    return Log.get(this.queue, this.queue.firstIndex)
  }

  private add(row: Row): void {
    const replaced = this.byName.get(row.name)
    if (replaced !== undefined) this.unlist(replaced)
    this.byName.set(row.name, row)
    if (row.caller !== undefined) this.byCaller.set(positionOf(row.caller, row.name), row)
    if (hasUnknownCaller(row)) this.unknownCallers++
    this.untilMsByService.set(row.service, row.untilMs)
    this.queue = Log.append(this.queue, row)
    this.count(row, row.length)
  }

  private unlist({ caller, name }: Row): void {
    this.byName.delete(name)
    if (caller !== undefined) this.byCaller.delete(positionOf(caller, name))
  }

  private count({ guest }: Row, length: number): void {
    if (guest === undefined) return void (this.length += length)
    this.guestsLength += length
    const own = (this.byGuest.get(guest) ?? 0) + length
    if (own === 0) this.byGuest.delete(guest)
    else this.byGuest.set(guest, own)
  }
}
