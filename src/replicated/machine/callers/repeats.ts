/**
 * Recognises a repeated call whose caller another version of the service has described with other fields.
 *
 * A session knows an answer by its owner, and the idempotency cache by the name of its key. Both depend on the fields of
 * the caller. So a repeat takes over the owner and the names of the first call, and is then looked up like any other.
 * In a log of commands the proposer does that, so that every replica, of any version, gives the entry the same outcome.
 *
 * @module
 */
import type { Schema } from "effect"
import { type Answer, type Call, naming } from "../Batch.ts"
import type { IdempotencyCache, Key } from "../sessions/IdempotencyCache.ts"
import { maxComparedCallers } from "../limits.ts"
import type { MachineState } from "../MachineState.ts"
import { withoutMarks } from "./Provided.ts"
import { callerIn, ownerOf } from "../sessions/Sessions.ts"
import { StoredState } from "../stored/StoredState.ts"
import * as Form from "./Form.ts"
import { findGuess } from "./guesses.ts"
import { differInKind } from "./Shape.ts"

type Machine = Pick<MachineState, "idempotencyCache" | "nowMs" | "services" | "sessions">

const unsure: Answer = {
  _tag: "Unavailable",
  why:
    "a call with its key has taken effect under another version of the service, and its caller had other fields, so " +
    "it may be this caller or another. Read the state to find out. The key is free an hour after that call",
  isFinal: true,
  code: "CallerChanged",
}

/** The name of the key under which an earlier call is remembered, if there is one. */
type Found = { readonly name: string } | "unsure" | undefined

/** The one of these callers that is the same. */
const among = (callers: ReturnType<IdempotencyCache["callersOf"]>, now: Form.OwnCaller): Found | "too many" => {
  const near = callers.take(maxComparedCallers + 1).toArray()
  if (near.length > maxComparedCallers) return "too many"
  const verdicts = near.map(({ caller, name }) => ({ name, verdict: Form.compare(caller, now) }))
  const [first, second] = verdicts.filter(({ verdict }) => verdict !== "other")
  if (first === undefined) return undefined
  return first.verdict === "same" && second === undefined ? first : "unsure"
}

/** The earlier callers with the same key and one other form. */
interface Earlier {
  readonly form: Form.Form
  /** Those whose places begin with `start`. */
  readonly callers: (start?: string) => ReturnType<IdempotencyCache["callersOf"]>
}

/** Looks among the answers that have another form. */
const underForm = ({ callers, form }: Earlier, now: Form.OwnCaller): Found => {
  const lookAs = (caller: Form.OwnCaller) => among(callers(Form.startOf(caller, form)), now)
  const found = lookAs(now)
  if (found === "too many") return "unsure"
  if (found !== undefined || now.form.id === undefined) return found
  // The other version has told callers apart by fields that no longer count.
  const byId = lookAs({ ...now, form: { all: now.form.id } })
  return byId === "too many" ? undefined : byId
}

/** If a deploy has put a plain value into a struct, or changed a part that counts as a whole, only the values are a guide. */
const byValues = ({ callers, form }: Earlier, now: Form.OwnCaller): Found => {
  const haveIds = form.id !== undefined && now.form.id !== undefined
  if (!differInKind(form.all, now.form.all) && (haveIds || form.unshaped === now.form.unshaped)) return undefined
  const mayBeSame = callers().some(({ caller }, at) => at === maxComparedCallers || Form.areNested(caller, now))
  return mayBeSame ? "unsure" : undefined
}

/** If a deploy has renamed or moved the `callerId`, only its value is a guide. The other fields may change with each call. */
const byMovedId = ({ callers, form: { id } }: Earlier, now: Form.OwnCaller): Found => {
  if (id === undefined || now.form.id === undefined || JSON.stringify(id) === JSON.stringify(now.form.id)) {
    return undefined
  }
  const mayBeSame = callers().take(maxComparedCallers + 1).some(({ caller }, at) => {
    const ids = Form.movedIdsOf(caller, now)
    return ids !== undefined && (at === maxComparedCallers || Form.areNested(...ids))
  })
  return mayBeSame ? "unsure" : undefined
}

/** If a deploy has changed the fields within a string, any earlier caller with this key may be the same. */
const withinString = ({ callers, form }: Earlier, now: Form.OwnCaller): Found => {
  if (now.form.id !== undefined || form.hidden === now.form.hidden) return undefined
  const [earlier] = callers()
  return earlier === undefined ? undefined : "unsure"
}

/** Looks among the answers that an older version of Synod has remembered. They say nothing of their callers. */
const amongUnknown = ({ idempotencyCache, nowMs }: Machine, call: Call, at: number, now: Form.OwnCaller): Found => {
  const names = call[naming]
  if (names === undefined || !idempotencyCache.hasUnknownCallers) return undefined
  const fits = (values: Schema.JsonObject) => idempotencyCache.hasUnknownCaller(names.of(values, at), nowMs)
  const atMember = names.atOlderMembers.find(fits)
  const guess = atMember === undefined ? findGuess(now, fits) : { values: atMember, isSure: true }
  return guess && (guess.isSure ? { name: names.of(guess.values, at) } : "unsure")
}

const findEarlier = (machine: Machine, call: Call, key: Key, at: number): Found => {
  const { idempotencyCache, nowMs } = machine
  if (key.caller === undefined || idempotencyCache.knows(key, nowMs)) return undefined
  const { form, shared, values } = key.caller
  const now = { values, form: Form.parse(form) }
  for (const other of idempotencyCache.formsOf(shared)) {
    if (other === form) continue
    const callers = (start = "") => idempotencyCache.callersOf(shared, other, start, nowMs)
    const earlier = { form: Form.parse(other), callers }
    const found = underForm(earlier, now) ?? byValues(earlier, now) ?? byMovedId(earlier, now) ??
      withinString(earlier, now)
    if (found !== undefined) return found
  }
  return amongUnknown(machine, call, at, now)
}

/** A retry in a session, with the caller of its first attempt if that is the same. It never runs with those values. */
const withEarlierOwner = ({ services }: Machine, call: Call, owner: string | undefined): Call => {
  const form = services.get(call.service)?.service.provided.form
  if (owner === undefined || owner === ownerOf(call) || form === undefined) return call
  const earlier = callerIn(owner, call)
  const values = withoutMarks(call.provided ?? {})
  const isSame = earlier !== undefined && Form.compare(earlier, { values, form }) === "same"
  return isSame ? { ...call, provided: earlier.values, owner } : call
}

/** A call with the owner and the names of the call that it repeats, if any. Refuses it if nobody can tell. */
export const recognise = (machine: Machine, call: Call): Call | Answer => {
  const kept = machine.sessions.keptFor(call.session, call.request)
  if (kept !== undefined) return withEarlierOwner(machine, call, kept.owner)
  if (call.keys === undefined) return call
  const keys = [...call.keys]
  for (const [at, key] of call.keys.entries()) {
    const found = findEarlier(machine, call, key, at)
    if (found === "unsure") return unsure
    if (found !== undefined) keys[at] = { ...key, name: found.name }
    if (found !== undefined || machine.idempotencyCache.knows(key, machine.nowMs)) break
  }
  return { ...call, keys }
}

/** Whether the log holds write sets, so that no other node evaluates a call. */
export const isOnlyAtLeader = ({ services }: Machine, { service }: Call): boolean =>
  services.get(service)?.state instanceof StoredState

/** Recognises a call in a log of write sets. A new leader knows all earlier calls only once it evaluates it. */
export const recogniseAtLeader = (machine: Machine, call: Call): Call | Answer => {
  if (call.keys === undefined && call.provided === undefined) return call
  return isOnlyAtLeader(machine, call) ? recognise(machine, call) : call
}

/** The further keys by which a leader with an older version of Synod finds the answer to these keys of a call. */
export const aliasesOf = ({ idempotencyCache, nowMs }: Machine, call: Call, keys: ReadonlyArray<Key>): Array<Key> => {
  const names = call[naming]
  if (names === undefined) return []
  return keys.flatMap(({ caller: _, ...key }, at) =>
    names.atOlderMembers.map((values) => ({ ...key, name: names.of(values, at), isAlias: true }))
      .filter((alias) => alias.name !== key.name && !idempotencyCache.hasName(alias.name, nowMs))
  )
}
