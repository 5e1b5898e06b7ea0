/**
 * Random calls of the rate limiter, the circuit breaker and the key-value store. Each play returns a line for each call,
 * and two stores that behave alike give the same lines for the same seed.
 */
import { Duration, Effect, Random, Result } from "effect"
import { CircuitBreaker, KeyValueStore, RateLimiter } from "effect/persistence"
import { oneOf } from "../../../src/testing/campaign/chance.ts"

/** A value as text, with its numbers rounded. */
const shown = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, name, part) {
    const given = this[name]
    const number = Duration.isDuration(given) ? Duration.toMillis(given) : given
    return typeof number === "number" ? `${+number.toFixed(2)}` : given instanceof Uint8Array ? [...given] : part
  })

type Call = readonly [
  asked: unknown,
  call: Effect.Effect<unknown, { readonly reason?: unknown; readonly _tag: string }>,
]

const play = Effect.fnUntraced(function* (draw: Effect.Effect<Call>, pausesMs: readonly [number, ...Array<number>]) {
  const lines: Array<string> = []
  while (lines.length < 300) {
    const [asked, call] = yield* draw
    const answer = Result.mapError(yield* Effect.result(call), ({ _tag, reason }) => reason ?? _tag)
    lines.push(`${shown(asked)}: ${shown(Result.merge(answer))}`)
    yield* Effect.sleep(yield* oneOf(...pausesMs))
  }
  return lines
})

const someKey = oneOf("k", "k", "k", "k", "k", "", "__proto__", "é😀\u0000")

export const playRateLimiter = Effect.gen(function* () {
  const limiter = yield* RateLimiter.make
  const [limit, window] = [yield* oneOf(1, 2.5, 4, 4), yield* oneOf(0, 250, 250, 1000, Infinity)]
  const consume = Effect.gen(function* () {
    const asked = {
      ...yield* oneOf({ key: yield* someKey, limit }, { key: "k", limit }, { key: "k", limit: 0 }),
      window,
      algorithm: yield* oneOf(...[undefined, "fixed-window", "token-bucket", "token-bucket"] as const),
      onExceeded: yield* oneOf(...[undefined, "fail", "delay"] as const),
      // In an infinite window, Effect's store computes NaN for the last two.
      tokens: yield* oneOf(undefined, undefined, 0.5, 1, 3, 9, ...window === Infinity ? [] : [0, -1]),
    }
    return [asked, limiter.consume(asked)] as const
  })
  const adapt = Effect.gen(function* () {
    const asked = {
      key: yield* someKey,
      tokens: yield* oneOf(0, 0.5, 1, 1, 3),
      fallbackLimit: 4,
      fallbackWindow: yield* oneOf(Duration.zero, Duration.seconds(1), Duration.infinity),
      status: yield* oneOf(200, 200, 200, 503, 429, 429),
      retryAfter: yield* oneOf(undefined, Duration.zero, Duration.millis(91), Duration.millis(91)),
    }
    const isOutdated = yield* oneOf(false, false, false, true)
    const call = Effect.tap(
      limiter.adaptiveConsume(asked),
      ({ epoch }) => limiter.adaptiveFeedback({ ...asked, epoch: isOutdated ? epoch - 1 : epoch }),
    )
    return [asked, call] as const
  })
  const draw = Effect.flatMap(Random.nextBoolean, (isPlain): Effect.Effect<Call> => isPlain ? consume : adapt)
  return yield* play(draw, [0, 0, 0, 0, 10, 10, 10, 70, 70, 300, 20_000])
})

export const playCircuitBreaker = Effect.gen(function* () {
  const store = yield* CircuitBreaker.CircuitBreakerStore
  const policies = [
    CircuitBreaker.consecutive(1),
    CircuitBreaker.consecutive(2),
    CircuitBreaker.rate({ size: 4, minimumCalls: 2 }),
    CircuitBreaker.rate({ size: 3, threshold: 0 }),
    CircuitBreaker.rate({ size: 2, threshold: 1 }),
  ] as const
  const usual = yield* oneOf(...policies)
  const running: Array<{ readonly key: string; readonly generation: number }> = []
  const draw = Effect.gen(function* (): Effect.gen.Return<Call> {
    const [key, method] = [yield* someKey, yield* oneOf("admit", "record", "record", "state")]
    if (method === "state") return [{ method, key }, store.state(key)]
    const permit = method === "record" ? running.shift() : undefined
    if (permit === undefined) {
      const admit = Effect.map(Effect.scoped(store.admit(key)), ({ generation, ...admission }) => {
        running.push({ key, generation })
        return admission
      })
      return [{ method: "admit", key }, admit]
    }
    const report = {
      key: permit.key,
      outcome: yield* oneOf(...["Success", "Failure", "Failure", "Ignored"] as const),
      tripPolicy: yield* oneOf(usual, usual, usual, yield* oneOf(...policies)),
      openFor: Duration.millis(yield* oneOf(0, 80, 80, 600, permit.key === "" ? Infinity : 80)),
    }
    return [report, store.record({ ...report, generation: permit.generation })]
  })
  return yield* play(draw, [0, 0, 0, 10, 10, 50, 50, 50, 500])
})

export const playKeyValueStore = Effect.gen(function* () {
  const whole = yield* KeyValueStore.KeyValueStore
  const draw = Effect.gen(function* (): Effect.gen.Return<Call> {
    const prefix = yield* oneOf(undefined, undefined, "a", "%")
    const store = prefix === undefined ? whole : KeyValueStore.prefix(whole, prefix)
    const key = yield* oneOf("", "a", "A", "ab", "%", "__proto__", "😀", "\ud83d", "\u0000")
    const text = yield* oneOf("", "abcd", `{ "a": "\\"" }`, "\ufeffé\u0000", "\ud83d")
    const bytes = Uint8Array.from(yield* oneOf([], [0, 255], [97]))
    const calls = {
      get: store.get(key),
      getUint8Array: store.getUint8Array(key),
      has: store.has(key),
      set: Effect.asVoid(store.set(key, text)),
      setBytes: Effect.asVoid(store.set(key, bytes)),
      modify: store.modify(key, (old) => old + text),
      modifyUint8Array: store.modifyUint8Array(key, (old) => Uint8Array.of(...old, ...bytes)),
      remove: Effect.asVoid(store.remove(key)),
      clear: store.clear,
      clearPrefix: store.clearPrefix(key),
      size: store.size,
      isEmpty: store.isEmpty,
      // Effect promises no order.
      keys: Effect.map(store.keys, (keys) => keys.toSorted()),
    }
    const sets = yield* oneOf(true, false, false)
    const [method, call] = yield* Random.choice(
      Object.entries(calls).filter(([name]) => !sets || name.startsWith("set")),
    )
      .pipe(Effect.orDie)
    return [{ method, prefix, key, text, bytes }, call]
  })
  return yield* play(draw, [0])
})
