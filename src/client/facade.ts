/**
 * The client as a page calls it. The contracts exist only as types, so any name is taken for that of an actor, a service or
 * a procedure, and the nodes judge it.
 *
 * @module
 */
import type { Core, Origin } from "./Core.ts"
import { type Outcome, SynodError } from "./errors.ts"
import { type Invocation, outcomeOf } from "./Invocation.ts"
import { identityOf, type Json, jsonOf } from "./json.ts"
import { PagesView } from "./PagesView.ts"
import { type Prepared, preparers, type Sent, userLookups } from "./internals.ts"
import { Interned } from "./stores.ts"
import type { Controls } from "./types.ts"
import { QueryView } from "./views.ts"

/** `await`, `JSON.stringify` and React look for these in any object. */
const probed = new Set(["then", "toJSON", "$$typeof"])

/** Gives an object further members, which are made when they are asked for. */
const withAnyName = <Base extends object>(
  base: Base,
  isOwn: (name: string) => boolean,
  make: (name: string) => unknown,
) =>
  new Proxy(base, {
    get: (_, name) =>
      typeof name === "symbol" || probed.has(name) || isOwn(name) ? Reflect.get(base, name) : make(name),
  })

const isOfEveryObject = (name: string): boolean => name in Object.prototype

/** An actor has a key, and a service has none. */
interface Target {
  readonly service: string
  readonly key?: Json
}

const nameOfTarget = ({ key, service }: Target): string => identityOf(key === undefined ? [service] : [service, key])

/** One procedure of one target. */
class Stub {
  private readonly queries = new Interned<QueryView>()
  private readonly lists = new Interned<PagesView>()
  private readonly core: Core
  private readonly target: Target
  private readonly procedure: string

  constructor(core: Core, target: Target, procedure: string) {
    this.core = core
    this.target = target
    this.procedure = procedure
  }

  readonly prepare = (payload: unknown): Prepared => {
    const invocation = this.tryInvocationOf(payload)
    const origin = this.core.origin()
    const send = () => new Promise<Sent>((resolve) => this.send(invocation, resolve, origin))
    return { send, isOfFormerUser: () => this.core.tokens.isFormer(origin.owner) }
  }

  readonly try = (payload: unknown): Promise<Outcome<unknown>> =>
    new Promise((resolve) => this.send(this.tryInvocationOf(payload), ({ outcome }) => resolve(outcome)))

  readonly call = async (payload: unknown): Promise<unknown> => {
    const outcome = await this.try(payload)
    if (outcome.status === "success") return outcome.data
    throw outcome.error
  }

  live(payload: unknown): QueryView {
    const json = this.jsonOf(payload)
    const key = this.keyOf("live", json)
    return this.queries.get(key, () => new QueryView(key, this.invocationOf(json), this.core))
  }

  pages(payload: unknown): PagesView {
    const json = this.jsonOf(payload)
    if (typeof json !== "object" || json === null || !("limit" in json)) {
      throw new SynodError("BadPayload", `${this.name}.pages needs the size of a page, as in { limit: 20 }`)
    }
    const between = (cursors: object) => this.invocationOf({ ...json, ...cursors })
    const key = this.keyOf("pages", json)
    return this.lists.get(key, () => new PagesView(key, between, this.core))
  }

  private send(invocation: Invocation | SynodError<never>, then: (sent: Sent) => void, origin?: Origin): void {
    if (invocation instanceof SynodError) return then({ outcome: outcomeOf(this.invocationOf(null), invocation) })
    this.core.call(invocation, (result, shown) => then({ outcome: outcomeOf(invocation, result), shown }), origin)
  }

  private keyOf(kind: "live" | "pages", payload: Json): string {
    return identityOf([kind, this.target.service, this.target.key ?? null, this.procedure, payload])
  }

  private get name(): string {
    return `${this.target.service}.${this.procedure}`
  }

  private jsonOf(payload: unknown): Json {
    return checked(payload, `the payload of ${this.name}`)
  }

  private invocationOf(payload: Json): Invocation {
    const { procedure, target, target: { key, service } } = this
    return { service, procedure, payload: key === undefined ? payload : { key, payload }, target: nameOfTarget(target) }
  }

  private tryInvocationOf(payload: unknown): Invocation | SynodError<never> {
    try {
      return this.invocationOf(this.jsonOf(payload))
    } catch (error) {
      return badPayload(error)
    }
  }
}

const badPayload = (cause: unknown): SynodError<never> =>
  new SynodError("BadPayload", cause instanceof Error ? cause.message : String(cause))

const checked = (value: unknown, what: string): Json => {
  try {
    return jsonOf(value, what)
  } catch (error) {
    throw badPayload(error)
  }
}

export const facadeOf = (core: Core): Controls => {
  const procedures = new Interned<object>()
  /** A view keeps its procedure alive. Otherwise the next render could make a second one. */
  const makers = new WeakMap<object, object>()
  const procedureOf = (target: Target, name: string): object =>
    procedures.get(`${nameOfTarget(target)} ${name}`, () => {
      const stub = new Stub(core, target, name)
      const kept = <View extends object>(view: View): View => {
        makers.set(view, procedure)
        return view
      }
      const procedure: object = Object.assign(stub.call, {
        try: stub.try,
        live: (payload: unknown) => kept(stub.live(payload)),
        pages: (payload: unknown) => kept(stub.pages(payload)),
      })
      preparers.set(procedure, stub.prepare)
      return procedure
    })
  const proceduresOn = (base: object, target: Target) =>
    withAnyName(base, isOfEveryObject, (name) => procedureOf(target, name))
  const memberOf = (service: string) => {
    const actorOf = (key: unknown) => proceduresOn({}, { service, key: checked(key, `the key of ${service}`) })
    return proceduresOn(actorOf, { service })
  }
  const controls: Controls = {
    connection: core.connection,
    user: core.user,
    refreshToken: () => core.refreshToken(),
    close: () => {
      core.close()
      return core.host.closed()
    },
  }
  const client = withAnyName(controls, (name) => name in controls, memberOf)
  userLookups.set(client, () => core.tokens.owner())
  return client
}
