/** The shop's replicated services. Nodes run them, and the page imports them for their types and Schemas. */
import { Clock, Context, Option, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"

const explained = { message: Schema.String }
class OutOfStock extends Schema.TaggedError<OutOfStock>()("OutOfStock", explained) {}
class NotReserved extends Schema.TaggedError<NotReserved>()("NotReserved", explained) {}
class TooPoor extends Schema.TaggedError<TooPoor>()("TooPoor", explained) {}
export class NoKey extends Schema.TaggedError<NoKey>()("NoKey", explained) {}

const [id, sku, customer, cents] = [Schema.Natural, Schema.String, Schema.String, Schema.Natural]

const Product = Schema.Struct({ sku, cents, free: Schema.Natural })
const Products = Table.schema(Product, { key: "sku" })
export type Product = typeof Product.Type

const status = Schema.Literals(["reserved", "paid", "shipped"])
const Order = Schema.Struct({ id, sku, customer, cents, status, expiresMs: Schema.NullOr(Schema.Int) })
const Orders = Table.schema(Order, {
  key: "id",
  indexes: { customer: "customer", status: "status" },
  due: "expiresMs",
})
export type Order = typeof Order.Type

const Stock = Schema.Struct({ products: Schema.Array(Product), orders: Schema.Array(Order) })

const shelve = (products: typeof Products.Type, sku: string, count: number) =>
  Table.modify(products, sku, (product) => ({ ...product, free: product.free + count }))

/** Goods, and the orders for them. A reservation that is not paid within a minute goes back on the shelf. */
export const Inventory = ReplicatedService.make("Inventory", {
  rpcs: RpcGroup.make(
    Rpc.make("Offer", { payload: Product }),
    Rpc.make("Reserve", { payload: { customer, sku }, success: id, error: OutOfStock }),
    Rpc.make("Sell", { payload: { customer, id }, success: Order, error: NotReserved }),
    Rpc.make("Shipped", { payload: { id } }),
    Rpc.make("Outbox", { success: Schema.Option(Order) }).annotate(ReadOnly, true),
    Rpc.make("Browse", { payload: { customer }, success: Stock }).annotate(ReadOnly, true),
  ),
  state: Schema.Struct({ products: Products, orders: Orders, nextId: id }),
  initial: {
    products: Table.make(Products, { sku: "chair", cents: 40_00, free: 5 }, { sku: "lamp", cents: 25_00, free: 8 }),
    orders: Table.empty(Orders),
    nextId: 1,
  },
  handlers: {
    *Offer(state, product) {
      return [{ ...state, products: Table.set(state.products, product) }, undefined]
    },
    *Reserve({ nextId: id, orders, products }, { customer, sku }) {
      const product = Option.getOrUndefined(Table.get(products, sku))
      if (!product?.free) return yield* new OutOfStock({ message: `No ${sku} is left.` })
      const expiresMs = (yield* Clock.currentTimeMillis) + 60_000
      const order: Order = { id, sku, customer, cents: product.cents, status: "reserved", expiresMs }
      return [{ products: shelve(products, sku, -1), orders: Table.set(orders, order), nextId: id + 1 }, id]
    },
    *Sell(state, { customer, id }) {
      const order = Option.getOrUndefined(Table.get(state.orders, id))
      if (order?.customer !== customer || order.status !== "reserved") {
        return yield* new NotReserved({ message: `Order ${id} is not reserved for you.` })
      }
      const paid: Order = { ...order, status: "paid", expiresMs: null }
      return [{ ...state, orders: Table.set(state.orders, paid) }, paid]
    },
    *Shipped(state, { id }) {
      const ship = (order: Order): Order => order.status === "paid" ? { ...order, status: "shipped" } : order
      return [{ ...state, orders: Table.modify(state.orders, id, ship) }, undefined]
    },
    *Outbox(state) {
      return [state, Table.first(state.orders, { index: "status", equals: "paid" })]
    },
    *Browse(state, { customer }) {
      const orders = Table.range(state.orders, { index: "customer", equals: customer })
      return [state, { products: [...state.products], orders: [...orders] }]
    },
  },
  onDue: {
    *orders(state, { id, sku }) {
      return [{ ...state, products: shelve(state.products, sku, 1), orders: Table.remove(state.orders, id) }]
    },
  },
  gauges: {
    shop_free: {
      description: "goods that nobody has reserved",
      read: ({ products }) => Array.from(products, ({ free, sku }) => [{ sku }, free]),
    },
  },
})

const Balances = Table.schema(Schema.Struct({ customer, cents }), { key: "customer" })

/** A new customer starts with a gift. */
const balanceOf = (balances: typeof Balances.Type, customer: string) =>
  Option.match(Table.get(balances, customer), { onNone: () => 100_00, onSome: ({ cents }) => cents })

/** The money of each customer. */
export const Accounts = ReplicatedService.make("Accounts", {
  rpcs: RpcGroup.make(
    Rpc.make("Deposit", { payload: { customer, cents } }),
    Rpc.make("Charge", { payload: { customer, cents }, error: TooPoor }),
    Rpc.make("Balance", { payload: { customer }, success: cents }).annotate(ReadOnly, true),
  ),
  state: Balances,
  initial: Table.empty(Balances),
  handlers: {
    *Deposit(balances, { cents, customer }) {
      return [Table.set(balances, { customer, cents: balanceOf(balances, customer) + cents }), undefined]
    },
    *Charge(balances, { cents, customer }) {
      const balance = balanceOf(balances, customer)
      if (balance < cents) return yield* new TooPoor({ message: "You do not have enough money." })
      return [Table.set(balances, { customer, cents: balance - cents }), undefined]
    },
    *Balance(balances, { customer }) {
      return [balances, balanceOf(balances, customer)]
    },
  },
})

/** Who calls. Only the middleware can say that. */
export class Customer extends Context.Service<Customer, string>()("Customer") {}
export class Login extends RpcMiddleware.Service<Login, { provides: Customer }>()("Login", { error: NoKey }) {}

const View = Schema.Struct({ ...Stock.fields, customer, balance: cents })

/** What customers may do. It is the only service that needs no token, and has no state of its own. */
export const Shop = ReplicatedService.make("Shop", {
  rpcs: RpcGroup.make(
    Rpc.make("Reserve", { payload: { sku }, success: id, error: OutOfStock }),
    Rpc.make("Checkout", { payload: { id }, error: Schema.Union([NotReserved, TooPoor]) }),
    Rpc.make("View", { success: View }).annotate(ReadOnly, true),
  ).middleware(Login),
  open: true,
  provided: { Customer: customer },
  uses: [Inventory, Accounts],
  state: Schema.Null,
  initial: null,
  handlers: {
    *Reserve(state, { sku }) {
      return [state, yield* Inventory.local.Reserve({ customer: yield* Customer, sku })]
    },
    // One entry of the log: if the charge fails, nothing is sold.
    *Checkout(state, { id }) {
      const { cents, customer } = yield* Inventory.local.Sell({ customer: yield* Customer, id })
      return [state, yield* Accounts.local.Charge({ customer, cents })]
    },
    *View(state) {
      const customer = yield* Customer
      const stock = yield* Inventory.local.Browse({ customer })
      return [state, { ...stock, customer, balance: yield* Accounts.local.Balance({ customer }) }]
    },
  },
})
