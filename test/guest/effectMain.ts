/** Prints the private parts that differ in this Effect, and the outcome of four transactions whose resolvers share a batch. */
import { Cause, Effect, Exit, Request, RequestResolver } from "effect"
import { KeyValue, Transaction } from "../../src/mod.ts"
import { TestCluster } from "../../src/testing/cluster/TestCluster.ts"
import { early } from "./earlyResolver.ts"
import { privateParts } from "./privateParts.ts"

const changed: Array<string> = []
for (const [name, check] of Object.entries(privateParts)) await Promise.try(check).catch(() => changed.push(name))

interface Put extends Request.Request<unknown, unknown> {
  readonly key: string
}

const use = Effect.gen(function* () {
  const store = yield* KeyValue.client
  const runAll: RequestResolver.RequestResolver<Put>["runAll"] = (entries) =>
    Effect.forEach(entries, (entry) => Request.completeEffect(entry, store.Put({ key: entry.request.key, value: "" })))
  const usual = RequestResolver.make(runAll).pipe(RequestResolver.setDelay(10))
  const unwrapped = early(usual, runAll)
  /** A plain caller and a transaction that fails share a batch. Returns how the transaction has ended. */
  const share = Effect.fnUntraced(function* (resolver: typeof unwrapped, name: string, plainAfterMs: number) {
    const put = (key: string) => Effect.request(Request.of<Put>()({ key: `${name}/${key}` }), resolver)
    const fails = Transaction.run(Effect.andThen(put("fails"), Effect.fail("failed")))
    const callers = [Effect.delay(fails, 1), Effect.delay(put("plain"), plainAfterMs)]
    const [exit] = yield* Effect.forEach(callers, Effect.exit, { concurrency: 2 })
    return exit !== undefined && Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "committed"
  })
  const ends = [
    yield* share(usual, "usual", 0),
    yield* share(Transaction.resolver(unwrapped), "wrapped", 0),
    yield* share(unwrapped, "joined", 0),
    yield* share(unwrapped, "begun", 2),
  ]
  const { entries } = yield* store.Range({ prefix: "" })
  return { ends, keys: entries.map(({ key }) => key) }
})

const used = await Effect.runPromise(Effect.provide(use, TestCluster.layer()))
console.log(JSON.stringify({ changed, ...used }))
