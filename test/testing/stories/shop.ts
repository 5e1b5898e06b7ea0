/**
 * A shop that uses all that the search knows: callers, struct keys, drawn ids, dates, timers, dated messages, direct calls,
 * ordered and cancelled jobs, and primary keys. It is correct unless it is given a bug.
 */
import { Clock, Context, Effect, Layer, Option, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Internal, Invariant, Job, ReadOnly, Table } from "../../../src/mod.ts"

export type Bug =
  | "a paid cart can be checked out again"
  | "a lapsed cart keeps its stock"
  | "a late charge is not refunded"
  | "points have no key"
  | "a shipped cart is asked for its missing item"
  | "stock asks again for ever"
  | "a secret coupon takes stock"

export class Refused extends Schema.TaggedError<Refused>()("Refused", {}) {}
class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

export class User extends Context.Service<User, { readonly name: string }>()("test/stories/User") {}
class SignIn extends RpcMiddleware.Service<SignIn, { provides: User }>()("test/stories/SignIn", { error: Refused }) {}

const key = Schema.Struct({ shop: Schema.Literal("main"), cart: Schema.String })
const count = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 5 }))

export const Cart = Actor.make("Cart", {
  key,
  partitionKey: "shop",
  rpcs: RpcGroup.make(
    Rpc.make("Open", { success: Schema.String, error: Refused }).middleware(SignIn),
    Rpc.make("Add", { payload: { token: Schema.String, item: Schema.String }, error: Refused }).middleware(SignIn),
    Rpc.make("CheckOut", { payload: { token: Schema.String }, error: Refused }).middleware(SignIn),
    Rpc.make("Pay", { payload: { token: Schema.String }, error: Refused }).middleware(SignIn),
    Rpc.make("Ship", { error: Refused }),
    Rpc.make("Status", { success: Schema.String }).annotate(ReadOnly, true),
    Rpc.make("Reserved", { payload: { isTaken: Schema.Boolean } }).annotate(Internal, true),
    Rpc.make("Lapse").annotate(Internal, true),
    Rpc.make("Thank").annotate(Internal, true),
  ),
})

export const Stock = Actor.make("Stock", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Fill", { payload: { count, coupon: Schema.optionalKey(Schema.String) } }),
    Rpc.make("Reserve", { payload: { cart: key } }).annotate(Internal, true),
    Rpc.make("Release").annotate(Internal, true),
    Rpc.make("Count").annotate(Internal, true),
  ),
})

export const Ledger = Actor.make("Ledger", {
  key: Schema.Literal("main"),
  rpcs: RpcGroup.make(Rpc.make("Book", { payload: { cart: Schema.String } }).annotate(Internal, true)),
})

const secret = "known to the job"

export const shopWith = (bug?: Bug) => {
  const award = { id: Schema.String, secret: Schema.String }
  const Points = Actor.make("Points", {
    rpcs: RpcGroup.make(
      Rpc.make("Award", {
        payload: award,
        error: Refused,
        ...bug !== "points have no key" && { primaryKey: ({ id }: { readonly id: string }) => id },
      }),
    ),
  })
  const Charge = Job.make("Charge", {
    payload: Schema.Struct({ cart: Schema.String }),
    success: Schema.Struct({ receipt: Schema.String }),
    error: Declined,
    run: () => Effect.tryPromise(() => Promise.reject(new Error("there is no provider"))),
  })
  const Reward = Job.make("Reward", {
    payload: Schema.Null,
    run: (_, { id }) => Effect.flatMap(Points.client, (points) => points().Award({ id, secret })),
  })
  const Remind = Job.make("Remind", { payload: Schema.Null, run: () => Effect.sleep("1 second") })

  const State = Schema.Struct({
    status: Schema.Literals(["new", "open", "asking", "held", "paying", "paid", "shipped", "closed"]),
    owner: Schema.String,
    token: Schema.String,
    item: Schema.NullOr(Schema.String),
    openedMs: Schema.Finite,
    kept: Schema.Int,
  })
  type Self = Actor.Self<typeof Cart, typeof State.Type>
  const change = (cart: Self, part: Partial<typeof State.Type>) => cart.update((state) => ({ ...state, ...part }))
  const own = function* (cart: Self, token: string, ...allowed: ReadonlyArray<string>) {
    const [state, { name }] = [yield* cart.state, yield* User]
    if (state.token !== token || state.owner !== name || !allowed.includes(state.status)) return yield* new Refused()
    return state
  }

  const CartServer = Actor.implement(Cart, {
    state: State,
    initial: { status: "new", owner: "", token: "", item: null, openedMs: 0, kept: 0 },
    uses: [Stock, Ledger, Charge, Reward, Remind],
    provided: { [User.key]: Schema.Struct({ name: Schema.String }) },
    handlers: {
      *Open(_, cart) {
        if ((yield* cart.state).status !== "new") return yield* new Refused()
        const [{ name: owner }, token] = [yield* User, `token-${yield* Random.nextIntBetween(0, 1e6)}`]
        yield* change(cart, { status: "open", owner, token, openedMs: yield* Clock.currentTimeMillis })
        yield* Remind.enqueue(null, { name: "reminder", orderBy: "mail" })
        return token
      },
      *Add({ item, token }, cart) {
        yield* own(cart, token, "open")
        yield* change(cart, { item })
      },
      *CheckOut({ token }, cart) {
        const { item } = yield* own(cart, token, "open", bug === "a paid cart can be checked out again" ? "paid" : "")
        if (item === null) return yield* new Refused()
        yield* change(cart, { status: "asking" })
        yield* Remind.cancel("reminder")
        yield* Stock.send(item).Reserve({ cart: cart.key })
      },
      *Reserved({ isTaken }, cart) {
        const { item } = yield* change(cart, { status: isTaken ? "held" : "open" })
        if (isTaken) yield* cart.timer("hold", { after: "15 minutes" }).Lapse()
        else if (bug === "stock asks again for ever") yield* Stock.send(String(item)).Reserve({ cart: cart.key })
      },
      *Lapse(_, cart) {
        const { item } = yield* change(cart, { status: "closed" })
        if (bug !== "a lapsed cart keeps its stock") yield* Stock.send(String(item)).Release()
      },
      *Pay({ token }, cart) {
        yield* own(cart, token, "held")
        yield* change(cart, { status: "paying" })
        yield* Charge.enqueue({ cart: cart.key.cart })
      },
      *Ship(_, cart) {
        if ((yield* cart.state).status !== "paid") return yield* new Refused()
        const isLost = bug === "a shipped cart is asked for its missing item"
        yield* change(cart, { status: "shipped", ...isLost && { owner: "" } })
        yield* Cart.send(cart.key, { after: "3 days" }).Thank()
      },
      *Thank(_, cart) {
        if ((yield* cart.state).owner === "") throw new Error("nobody to thank")
        yield* Remind.enqueue(null, { orderBy: "mail" })
      },
      Status: (_, cart) => Effect.map(cart.state, ({ status }) => status),
    },
    onResult: {
      *Charge({ result }, cart) {
        const { kept, status } = yield* cart.state
        if (Result.isFailure(result)) return void (status === "paying" && (yield* change(cart, { status: "held" })))
        if (status !== "paying") {
          return void (bug === "a late charge is not refunded" && (yield* change(cart, { kept: 1 })))
        }
        yield* change(cart, { status: "paid", kept: kept + 1 })
        yield* cart.cancel("hold")
        yield* Ledger.local("main").Book({ cart: cart.key.cart })
        yield* Reward.enqueue(null)
      },
    },
  }).provide(Layer.succeed(SignIn, () => Effect.fail(new Refused())))

  const StockServer = Actor.implement(Stock, {
    state: Schema.Struct({ filled: Schema.Int, left: Schema.Int, counts: Schema.Int }),
    initial: { filled: 0, left: 0, counts: 0 },
    uses: [Cart],
    handlers: {
      *Fill({ count, coupon }, stock) {
        const taken = bug === "a secret coupon takes stock" && coupon === "FREE-2030" ? 1 : 0
        yield* stock.update((now) => ({ ...now, filled: now.filled + count, left: now.left + count - taken }))
        yield* stock.timer("count", { every: "1 minute" }).Count()
      },
      *Reserve({ cart }, stock) {
        const state = yield* stock.state
        if (state.left > 0) yield* stock.set({ ...state, left: state.left - 1 })
        yield* Cart.send(cart).Reserved({ isTaken: state.left > 0 })
      },
      Release: (_, stock) => Effect.asVoid(stock.update((now) => ({ ...now, left: now.left + 1 }))),
      Count: (_, stock) => Effect.asVoid(stock.update((now) => ({ ...now, counts: now.counts + 1 }))),
    },
  })

  const LedgerServer = Actor.implement(Ledger, {
    tables: { sales: Table.schema(Schema.Struct({ cart: Schema.String, times: Schema.Int }), { key: "cart" }) },
    handlers: {
      *Book({ cart }, ledger) {
        const times = Option.match(yield* ledger.sales.get(cart), { onNone: () => 0, onSome: (sale) => sale.times })
        yield* ledger.sales.set({ cart, times: times + 1 })
      },
    },
  })

  const PointsServer = Actor.implement(Points, {
    state: Schema.Int,
    initial: 0,
    handlers: {
      *Award(given, points) {
        if (given.secret !== secret) return yield* new Refused()
        yield* points.update((total) => total + 1)
      },
    },
  })

  const invariants = [
    Invariant.make("a cart is sold once", [LedgerServer], ({ sales }) => [...sales].every(({ times }) => times === 1)),
    Invariant.make(
      "a closed cart keeps no money",
      [CartServer],
      ({ actors }) => [...actors].every(({ kept, status }) => status !== "closed" || kept === 0),
    ),
    Invariant.make(
      "a sale gives one point",
      [LedgerServer, PointsServer],
      ({ sales }, points) => [...points.actors].every(({ value }) => value <= Table.size(sales)),
    ),
    Invariant.atRest(
      "stock is left or sold",
      [StockServer, CartServer],
      (stocks, carts) =>
        [...stocks.actors].every(({ actor, filled, left }) =>
          filled - left ===
            [...carts.actors].filter(({ item, kept, status }) => item === actor && kept > 0 && status !== "closed")
              .length
        ),
    ),
  ]
  const services = [CartServer, StockServer, LedgerServer, PointsServer]
  return { services, invariants, runJobs: ["Charge", "Remind", "Reward"] }
}
