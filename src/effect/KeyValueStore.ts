/**
 * Effect's `KeyValueStore` on a Synod group.
 *
 * @module
 */
import { Effect, Layer, Result } from "effect"
import { Base64 } from "effect/encoding"
import { KeyValueStore } from "effect/persistence"
import { messageOf } from "../internal/messageOf.ts"
import type { ReplicatedClient } from "../replicated/mod.ts"
import { digestOf, type Value, Values } from "../services/stores/keyValue.ts"
import { asPurged, orOlder, whileMore } from "./calls.ts"

const valueOf = (given: string | Uint8Array): Value =>
  typeof given === "string" ? { text: given, isBase64: false } : { text: Base64.encode(given), isBase64: true }

const textOf = ({ text }: Value): string => text

const bytesOf = ({ isBase64, text }: Value): Uint8Array =>
  isBase64 ? Result.getOrThrow(Base64.decode(text)) : new TextEncoder().encode(text)

const failingAs = (method: string, about?: { readonly key: string }) =>
  Effect.mapError((cause) =>
    new KeyValueStore.KeyValueStoreError({ ...about, method, message: messageOf(cause), cause })
  )

const make = Effect.map(Values.client, (values) => {
  const get = <A>(key: string, read: (value: Value) => A) =>
    Effect.map(values.Get({ key }), (value) => value === null ? undefined : read(value))

  const modify = Effect.fnUntraced(function* <A extends string | Uint8Array>(key: string, change: (value: Value) => A) {
    while (true) {
      const expected = yield* values.Get({ key })
      if (expected === null) return undefined
      const changed = change(expected)
      const value = valueOf(changed)
      const replace = values.Replace({ key, value, digest: digestOf(expected) })
      if (yield* orOlder(replace, () => values.Swap({ key, value, expected }))) return changed
    }
  })

  const keys = Effect.gen(function* () {
    const all: Array<string> = []
    while (true) {
      const { hasMore, keys } = yield* values.Page({ after: all.at(-1) ?? null })
      all.push(...keys)
      if (!hasMore) return all
    }
  })

  const clear = (prefix: string) => {
    const portion = orOlder(values.Purge({ prefix }), () => Effect.map(values.Sweep({ prefix }), asPurged))
    return Effect.asVoid(Effect.repeat(portion, whileMore))
  }

  return KeyValueStore.make({
    get: (key) => get(key, textOf).pipe(failingAs("get", { key })),
    getUint8Array: (key) => get(key, bytesOf).pipe(failingAs("getUint8Array", { key })),
    set: (key, value) => values.Set({ key, value: valueOf(value) }).pipe(failingAs("set", { key })),
    modify: (key, change) => modify(key, (value) => change(textOf(value))).pipe(failingAs("modify", { key })),
    modifyUint8Array: (key, change) =>
      modify(key, (value) => change(bytesOf(value))).pipe(failingAs("modifyUint8Array", { key })),
    remove: (key) => values.Remove({ key }).pipe(failingAs("remove", { key })),
    clear: clear("").pipe(failingAs("clear")),
    clearPrefix: (prefix) => clear(prefix).pipe(failingAs("clearPrefix")),
    size: values.Size().pipe(failingAs("size")),
    keys: orOlder(keys, () => values.Keys()).pipe(failingAs("keys")),
  })
})

/**
 * Keeps values in the group. A read sees every earlier write. `modify` loses no update: it calls its function again if
 * the value has changed meanwhile. `Persistence.layerKvs` turns this store into `Persistence`.
 */
export const layer: Layer.Layer<KeyValueStore.KeyValueStore, never, ReplicatedClient> = Layer.effect(
  KeyValueStore.KeyValueStore,
  make,
)
