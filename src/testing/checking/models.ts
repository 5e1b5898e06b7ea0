/**
 * The ready-made models.
 *
 * @module
 */
import { Equal, Schema } from "effect"
import { answers, type Model, perName, refused } from "./Model.ts"

/** A string or a number; `null` means that there is no value. */
export const Value = Schema.Union([Schema.String, Schema.Finite, Schema.Null])
export type Value = typeof Value.Type

/** The name of one of the independent objects of a model. */
const name = Schema.String

const show = (value: Value): string => value === null ? "nothing" : JSON.stringify(value)

/**
 * Describes an input and its output. For a `null` output it adds `nothing`, or leaves the output out if that is absent.
 */
const describeCall = (input: string, output: Schema.Json | undefined, nothing?: string): string => {
  if (output === undefined) return `${input}: ?`
  if (output === null) return nothing === undefined ? input : `${input}: ${nothing}`
  return `${input}: ${JSON.stringify(output)}`
}

// ---------------------------------------------------------------------------------------------------------------------
// A bank with named accounts. A transfer is a transaction of a withdrawal and a deposit.

/** Whole amounts of money, by account. */
export type Balances = { readonly [account: string]: number }

const account = Schema.String
const amount = Schema.Natural
const bound = Schema.optionalKey(Schema.String)

const BankInput = Schema.Union([
  Schema.TaggedStruct("Deposit", { account, amount }),
  Schema.TaggedStruct("Withdraw", { account, amount }),
  Schema.TaggedStruct("Balance", { account }),
  Schema.TaggedStruct("Range", { from: bound, to: bound }),
])
/** The operations of a bank. A range includes `from` and excludes `to`; a missing bound does not limit it. */
export type BankInput = typeof BankInput.Type

/** The output of an operation. */
export type BankOutput = Balances | number | boolean | null

type Accounts = ReadonlyMap<string, number>

const sorted = (accounts: Accounts) => [...accounts].sort(([a], [b]) => a < b ? -1 : 1)

const bankStep = (accounts: Accounts, input: BankInput, output: BankOutput | undefined): ReadonlyArray<Accounts> => {
  if (input._tag === "Range") {
    const { from = "", to } = input
    const found = [...accounts].filter(([name]) => from <= name && (to === undefined || name < to))
    return output === undefined || Equal.equals(output, Object.fromEntries(found)) ? [accounts] : refused
  }
  const balance = accounts.get(input.account)
  switch (input._tag) {
    case "Balance":
      return answers(output, balance ?? null, accounts)
    case "Deposit":
      return answers(output, null, new Map(accounts).set(input.account, (balance ?? 0) + input.amount))
    case "Withdraw":
      if (balance === undefined || balance < input.amount) return answers(output, false, accounts)
      return answers(output, true, new Map(accounts).set(input.account, balance - input.amount))
  }
}

/**
 * A bank that starts with these balances. A deposit opens the account if necessary, and returns `null`. A withdrawal
 * returns whether the account had enough, and changes nothing if not. `Balance` returns `null` if there is no such
 * account, and `Range` the `Balances` of the accounts within its bounds.
 */
export const bank = (initial: Balances): Model<ReadonlyMap<string, number>, BankInput, BankOutput> => ({
  name: "bank",
  input: BankInput,
  output: Schema.Union([Schema.Record(Schema.String, Schema.Int), Schema.Int, Schema.Boolean, Schema.Null]),
  initial: new Map(Object.entries(initial)),
  step: bankStep,
  key: (accounts) => JSON.stringify(sorted(accounts)),
  describe: (input, output) => {
    switch (input._tag) {
      case "Deposit":
        return describeCall(`deposit ${input.amount} to ${input.account}`, output)
      case "Withdraw":
        return describeCall(`withdraw ${input.amount} from ${input.account}`, output)
      case "Balance":
        return describeCall(`balance of ${input.account}`, output, "nothing")
      case "Range":
        return describeCall(`range ${input.from ?? ""}..${input.to ?? ""}`, output)
    }
  },
  show: (accounts) => JSON.stringify(Object.fromEntries(sorted(accounts))),
  isRead: ({ _tag }) => _tag === "Balance" || _tag === "Range",
})

// ---------------------------------------------------------------------------------------------------------------------
// Registers, with and without compare-and-swap.

const RegisterInput = Schema.Union([Schema.TaggedStruct("Read", {}), Schema.TaggedStruct("Write", { value: Value })])
/** The operations of a register. */
export type RegisterInput = typeof RegisterInput.Type

/** A read returns the last value written, or `null` at first. A write returns `null`. */
export const register: Model<Value, RegisterInput, Value> = {
  name: "register",
  input: RegisterInput,
  output: Value,
  initial: null,
  step: (state, input, output) =>
    input._tag === "Read" ? answers(output, state, state) : answers(output, null, input.value),
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Read"
      ? describeCall("read", output, "nothing")
      : describeCall(`write ${show(input.value)}`, output),
  show,
  isRead: ({ _tag }) => _tag === "Read",
}

const CasRegisterInput = Schema.Union([
  ...RegisterInput.members,
  Schema.TaggedStruct("CompareAndSwap", { expected: Value, value: Value }),
])
/** The operations of a register with compare-and-swap. */
export type CasRegisterInput = typeof CasRegisterInput.Type

/**
 * Reads and writes as `register` does. A swap writes only if it finds the expected value, and returns whether it did.
 */
export const casRegister: Model<Value, CasRegisterInput, Value | boolean> = {
  name: "compare-and-swap register",
  input: CasRegisterInput,
  output: Schema.Union([Value, Schema.Boolean]),
  initial: null,
  step: (state, input, output) => {
    switch (input._tag) {
      case "Read":
        return answers(output, state, state)
      case "Write":
        return answers(output, null, input.value)
      case "CompareAndSwap":
        return state === input.expected ? answers(output, true, input.value) : answers(output, false, state)
    }
  },
  key: register.key,
  describe: (input, output) => {
    switch (input._tag) {
      case "Read":
        return describeCall("read", output, "nothing")
      case "Write":
        return describeCall(`write ${show(input.value)}`, output)
      case "CompareAndSwap":
        return describeCall(`swap ${show(input.expected)} for ${show(input.value)}`, output)
    }
  },
  show,
  isRead: ({ _tag }) => _tag === "Read",
}

// ---------------------------------------------------------------------------------------------------------------------
// A key-value store of strings.

const value = Schema.String
const Found = Schema.NullOr(Schema.String)

const KeyValueInput = Schema.Union([
  Schema.TaggedStruct("Get", { name }),
  Schema.TaggedStruct("Put", { name, value }),
  Schema.TaggedStruct("Append", { name, value }),
  Schema.TaggedStruct("Delete", { name }),
  Schema.TaggedStruct("CompareAndSwap", { name, expected: Found, value }),
])
/** The operations of a key-value store, by key. */
export type KeyValueInput = typeof KeyValueInput.Type

/** The output of an operation. */
export type KeyValueOutput = string | boolean | null

const entry: Model<string | null, KeyValueInput, KeyValueOutput> = {
  name: "key-value store",
  input: KeyValueInput,
  output: Schema.Union([Found, Schema.Boolean]),
  initial: null,
  step: (state, input, output) => {
    switch (input._tag) {
      case "Get":
        return answers(output, state, state)
      case "Put":
        return answers(output, null, input.value)
      case "Append":
        return answers(output, null, (state ?? "") + input.value)
      case "Delete":
        return answers(output, state !== null, null)
      case "CompareAndSwap":
        return state === input.expected ? answers(output, true, input.value) : answers(output, false, state)
    }
  },
  key: (state) => state === null ? "" : `=${state}`,
  describe: (input, output) => {
    switch (input._tag) {
      case "Get":
        return describeCall(`get ${input.name}`, output, "nothing")
      case "Put":
        return describeCall(`put ${input.name} ${show(input.value)}`, output)
      case "Append":
        return describeCall(`append ${input.name} ${show(input.value)}`, output)
      case "Delete":
        return describeCall(`delete ${input.name}`, output)
      case "CompareAndSwap":
        return describeCall(`swap ${input.name} ${show(input.expected)} for ${show(input.value)}`, output)
    }
  },
  show,
  isRead: ({ _tag }) => _tag === "Get",
}

/**
 * A get returns the value, or `null` if there is none. A put and an append return `null`. A delete returns whether
 * there was a value, and a swap whether it found the expected one.
 */
export const keyValue: Model<ReadonlyMap<string, string | null>, KeyValueInput, KeyValueOutput> = perName(entry)

// ---------------------------------------------------------------------------------------------------------------------
// Named lists of values. A list shows the order of all appends to it, which makes it a sharp test of isolation.

const ListsInput = Schema.Union([
  Schema.TaggedStruct("Read", { name }),
  Schema.TaggedStruct("Write", { name, value: Value }),
  Schema.TaggedStruct("Append", { name, value: Value }),
])
/** The operations on lists, by name. */
export type ListsInput = typeof ListsInput.Type

/** The output of an operation. */
export type ListsOutput = ReadonlyArray<Value> | null

const list: Model<ReadonlyArray<Value>, ListsInput, ListsOutput> = {
  name: "lists",
  input: ListsInput,
  output: Schema.NullOr(Schema.Array(Value)),
  initial: [],
  step: (values, input, output) => {
    if (input._tag === "Read") {
      const fits = output === undefined || output?.length === values.length && output.every((v, i) => v === values[i])
      return fits ? [values] : refused
    }
    if (output !== undefined && output !== null) return refused
    return [input._tag === "Write" ? [input.value] : [...values, input.value]]
  },
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Read"
      ? describeCall(`read ${input.name}`, output, "null")
      : describeCall(`${input._tag.toLowerCase()} ${show(input.value)} to ${input.name}`, output),
  show: (values) => JSON.stringify(values),
  isRead: ({ _tag }) => _tag === "Read",
}

/**
 * A read returns the whole list, which is empty at first. An append adds a value, and a write replaces the list with a
 * single value. Both return `null`.
 */
export const lists: Model<ReadonlyMap<string, ReadonlyArray<Value>>, ListsInput, ListsOutput> = perName(list)

// ---------------------------------------------------------------------------------------------------------------------
// Locks with fencing tokens.

const LockInput = Schema.Union([
  Schema.TaggedStruct("Acquire", { name, owner: Schema.String }),
  Schema.TaggedStruct("Release", { name, owner: Schema.String }),
])
/** The operations of a lock server, by the name of a lock. An owner can hold a lock only once at a time. */
export type LockInput = typeof LockInput.Type

/** The owner of the lock, and the last token that is known to have been given. */
export interface LockState {
  readonly owner: string | null
  readonly token: number
}

const oneLock: Model<LockState, LockInput, number | boolean | null> = {
  name: "lock",
  input: LockInput,
  output: Schema.Union([Schema.Finite, Schema.Boolean, Schema.Null]),
  initial: { owner: null, token: -Infinity },
  step: (state, { _tag, owner }, output) => {
    const { token } = state
    if (_tag === "Release") {
      return state.owner === owner ? answers(output, true, { owner: null, token }) : answers(output, false, state)
    }
    if (state.owner !== null) return answers(output, null, state)
    // Tokens rise, but the server decides by how much. An unknown token cannot be compared.
    if (output === undefined) return [{ owner, token }]
    return typeof output === "number" && output > token ? [{ owner, token: output }] : refused
  },
  key: ({ owner, token }) => `${token}${owner === null ? "" : `=${owner}`}`,
  describe: ({ _tag, name, owner }, output) =>
    _tag === "Acquire"
      ? describeCall(`${owner} acquires ${name}`, output, "busy")
      : describeCall(`${owner} releases ${name}`, output),
  show: ({ owner, token }) => {
    const last = token === -Infinity ? "" : `, last token ${token}`
    return owner === null ? `free${last}` : `held by ${owner}${last}`
  },
  isRead: () => false,
}

/**
 * An acquisition returns a token higher than all before it, or `null` if the lock is held. A release returns whether
 * the owner held the lock. In this model a lock is lost only by a release; if leases can expire, use `LockHistory`.
 */
export const lock: Model<ReadonlyMap<string, LockState>, LockInput, number | boolean | null> = perName(oneLock)

// ---------------------------------------------------------------------------------------------------------------------
// A first-in, first-out queue.

const QueueInput = Schema.Union([
  Schema.TaggedStruct("Enqueue", { value: Schema.Union([Schema.String, Schema.Finite]) }),
  Schema.TaggedStruct("Dequeue", {}),
])
/** The operations of a queue. */
export type QueueInput = typeof QueueInput.Type

/** A dequeue removes and returns the oldest value, or returns `null` if the queue is empty. */
export const queue: Model<ReadonlyArray<string | number>, QueueInput, Value> = {
  name: "queue",
  input: QueueInput,
  output: Value,
  initial: [],
  step: (state, input, output) => {
    if (input._tag === "Enqueue") return answers(output, null, [...state, input.value])
    const [first = null, ...rest] = state
    return answers(output, first, first === null ? state : rest)
  },
  key: JSON.stringify,
  describe: (input, output) =>
    input._tag === "Enqueue"
      ? describeCall(`enqueue ${show(input.value)}`, output)
      : describeCall("dequeue", output, "nothing"),
  show: (state) => state.length === 0 ? "empty" : state.map(show).join(", "),
  isRead: () => false,
}

// ---------------------------------------------------------------------------------------------------------------------
// A set of strings.

const SetInput = Schema.Union([
  Schema.TaggedStruct("Add", { value: Schema.String }),
  Schema.TaggedStruct("Remove", { value: Schema.String }),
  Schema.TaggedStruct("Has", { value: Schema.String }),
  Schema.TaggedStruct("Elements", {}),
])
/** The operations of a set. */
export type SetInput = typeof SetInput.Type

/** The output of an operation. Elements are sorted by their UTF-16 code units. */
export type SetOutput = boolean | ReadonlyArray<string>

/**
 * `Add` and `Remove` return whether they changed the set, `Has` whether it contains the value, `Elements` all values.
 */
export const set: Model<ReadonlyArray<string>, SetInput, SetOutput> = {
  name: "set",
  input: SetInput,
  output: Schema.Union([Schema.Boolean, Schema.Array(Schema.String)]),
  initial: [],
  step: (state, input, output) => {
    if (input._tag === "Elements") {
      return output === undefined || JSON.stringify(output) === JSON.stringify(state) ? [state] : refused
    }
    if (typeof output === "object") return refused
    const has = state.includes(input.value)
    switch (input._tag) {
      case "Add":
        return answers(output, !has, has ? state : [...state, input.value].sort())
      case "Remove":
        return answers(output, has, has ? state.filter((value) => value !== input.value) : state)
      case "Has":
        return answers(output, has, state)
    }
  },
  key: JSON.stringify,
  describe: (input, output) =>
    describeCall(input._tag === "Elements" ? "elements" : `${input._tag.toLowerCase()} ${show(input.value)}`, output),
  show: (state) => state.length === 0 ? "empty" : state.map(show).join(", "),
  isRead: ({ _tag }) => _tag === "Has" || _tag === "Elements",
}
