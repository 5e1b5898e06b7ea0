/**
 * A service in the form that the HTTP API needs: its endpoints, their errors, and who may reach them. Payloads, answers
 * and changes stay in the JSON of their Schemas.
 *
 * @module
 */
import { Context, Exit, Predicate, Schema, SchemaAST } from "effect"
import type { ProblemDetails } from "effect/http/ProblemDetails"
import type * as Rpc from "effect/rpc/Rpc"
import { violated } from "../../internal/invariant.ts"
import type { ActorKeys } from "../../model/ActorKey.ts"
import { accessOf, keysOf, keysOfService, propsOf } from "../../replicated/machine/service/annotations.ts"
import { watchOf } from "../../replicated/machine/service/Middleware.ts"
import { compile, type Procedure } from "../../replicated/machine/service/Procedure.ts"
import type { Any } from "../../replicated/machine/service/Service.ts"
import type { Caller, Exit as Outcome } from "../../replicated/wire/calls.ts"
import type { HeaderFields } from "../../replicated/wire/http.ts"
import { blank } from "../../replicated/wire/problem.ts"
import * as SchemaCodec from "../../runtime/SchemaCodec.ts"
import { actorsRoot, isLivePath, ownPayloadOf, segmentsOf } from "./actors.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The typed errors of a service as problem details.

/** One kind of error, and the members of its problem that never change. */
export interface Failure {
  readonly schema: Schema.Codec<unknown, unknown>
  readonly decode: SchemaCodec.SchemaCodec<unknown>["decode"]
  readonly type: string
  readonly title: string
  readonly status: number
}

/** The status that a Schema asks for, as in Effect's `HttpApi`. */
const annotatedStatusOf: (ast: SchemaAST.AST) => number | undefined = SchemaAST.resolveAt<number>("httpApiStatus")

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (SchemaAST.isNever(ast)) return []
  const isPlain = SchemaAST.isUnion(ast) && ast.encoding === undefined && annotatedStatusOf(ast) === undefined
  return isPlain ? ast.types.flatMap(membersOf) : [ast]
}

const tagOf = (schema: Schema.Top): string | undefined => {
  const { ast } = Schema.toEncoded(schema)
  const tag = SchemaAST.isObjects(ast) ? ast.propertySignatures.find(({ name }) => name === "_tag")?.type : undefined
  return tag !== undefined && SchemaAST.isLiteral(tag) ? String(tag.literal) : undefined
}

/** The type names the service, so that its errors differ from those of the cluster. */
const namesOf = (service: string, title = "Failure") => ({
  type: `urn:synod:problem:${encodeURIComponent(service)}:${encodeURIComponent(title)}`,
  title,
})

/** The kinds of errors in a Schema. Those that ask for no status of an error get `otherwise`. */
const failuresOf = (service: string, errors: Schema.Top, otherwise: number): ReadonlyArray<Failure> =>
  membersOf(errors.ast).map((ast) => {
    const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
    const asked = annotatedStatusOf(ast) ?? otherwise
    const status = asked >= 400 && asked < 600 ? asked : otherwise
    return { ...namesOf(service, tagOf(schema)), schema, decode: SchemaCodec.make(schema).decode, status }
  })

/** The status of a procedure's errors, unless their Schemas ask for another. */
const failureStatus = 409

/** The status of a middleware's errors, unless their Schemas ask for another. */
const denialStatus = 403

/** The problem for an error in JSON. A node with another version of the service may send one of an unknown kind. */
export const problemOfFailure = (
  service: string,
  failures: ReadonlyArray<Failure>,
  error: Schema.Json,
): ProblemDetails => {
  const plain = `${service} refused the request: the field "error" says why`
  for (const { decode, status, title, type } of failures) {
    const decoded = decode(error)
    if (Exit.isFailure(decoded)) continue
    const message = Predicate.hasProperty(decoded.value, "message") ? decoded.value.message : undefined
    return { type, title, status, detail: Predicate.isString(message) && message !== "" ? message : plain, error }
  }
  return { ...namesOf(service), status: failureStatus, detail: plain, error }
}

// ---------------------------------------------------------------------------------------------------------------------
// The endpoints.

/** A procedure as an endpoint. */
export interface Endpoint {
  readonly rpc: Rpc.AnyWithProps
  readonly isReadOnly: boolean
  readonly procedure: Procedure
  /** The Schema of the body: for an actor, that of its handler's payload. `undefined` if it takes none. */
  readonly body: Schema.Top | undefined
  /** The status of a success. */
  readonly status: number
  readonly failures: ReadonlyArray<Failure>
  /** The errors of its middleware. */
  readonly denials: ReadonlyArray<Failure>
}

export interface HttpService {
  readonly service: Any
  /** The keys of its actors; `undefined` if it is no type of actor. */
  readonly keys: ActorKeys | undefined
  /** Internal procedures have none. */
  readonly endpoints: ReadonlyMap<string, Endpoint>
  /** The service's watch; `undefined` if it has no changes. */
  readonly watch: Pick<Endpoint, "rpc" | "denials"> | undefined
}

/** The path below which all services are. */
export const root = "/v1/services"

/** The status of a success without a value. */
export const noContent = 204

const successStatusOf = ({ ast }: Schema.Top): number => {
  if (SchemaAST.isVoid(ast)) return noContent
  const asked = annotatedStatusOf(ast)
  return asked === 201 || asked === 202 ? asked : 200
}

const guardedOf = (service: string, rpc: Rpc.AnyWithProps): Pick<Endpoint, "rpc" | "denials"> => ({
  rpc,
  denials: [...rpc.middlewares].flatMap(({ error }) => failuresOf(service, error, denialStatus)),
})

const bodyOf = (rpc: Rpc.AnyWithProps): Schema.Top | undefined => {
  const schema = keysOf(rpc) === undefined ? rpc.payloadSchema : ownPayloadOf(rpc)
  return SchemaAST.isVoid(schema.ast) ? undefined : schema
}

const endpointOf = (service: string, rpc: Rpc.AnyWithProps, procedure: Procedure): Endpoint => ({
  ...guardedOf(service, rpc),
  isReadOnly: procedure.isReadOnly,
  procedure,
  body: bodyOf(rpc),
  status: successStatusOf(rpc.successSchema),
  failures: failuresOf(service, rpc.errorSchema, failureStatus),
})

export const compileHttp = (service: Any): HttpService => {
  const { changes, name, rpcs } = service
  const endpoints = new Map<string, Endpoint>()
  for (const [tag, procedure] of compile(service).procedures) {
    const rpc = rpcs.requests.get(tag) ?? violated(`${name}.${tag} was compiled, but is not declared`)
    if (procedure.access !== "handlers") endpoints.set(tag, endpointOf(name, propsOf(rpc), procedure))
  }
  const watch = SchemaAST.isNever(changes.ast) ? undefined : guardedOf(name, watchOf(service))
  return { service, keys: keysOfService(service), endpoints, watch }
}

/** The problem for a procedure that has not succeeded. A defect may show data that is not meant for this caller. */
export const problemOfExit = (
  service: string,
  { denials, failures, rpc }: Endpoint,
  exit: Exclude<Outcome, { readonly _tag: "Success" }>,
): ProblemDetails =>
  exit._tag === "Failure"
    ? problemOfFailure(service, exit.isDenial ? denials : [...failures, ...denials], exit.error)
    : blank(500, `${service}.${rpc._tag} died: the log says why`)

/** The endpoints of the service's author. A type of actor also has some of Synod's. */
export const ownEndpointsOf = ({ endpoints, keys }: HttpService): ReadonlyArray<Endpoint> =>
  [...endpoints.values()].filter(({ rpc }) => keysOf(rpc) === keys)

// ---------------------------------------------------------------------------------------------------------------------
// Who may reach a service by HTTP, and what its middleware learns about them.

/** How the node's port has let a request in. */
export interface Access {
  /** Stands for the address of a caller who needed no token, although the node has one. */
  readonly guest?: string | undefined
  /** Whether the header `Authorization` holds a token of the node. */
  readonly showsToken?: boolean | undefined
}

/** What the current request may do. Default: the node has no token. */
export const Access: Context.Reference<Access> = Context.Reference<Access>("@synod/synod/services/http/Access", {
  defaultValue: () => ({}),
})

/** The caller of a request. Only middleware gets the headers, and never the node's token. */
export const callerOf = (rpc: Rpc.AnyWithProps, { guest, showsToken }: Access, headers: HeaderFields): Caller => {
  if (rpc.middlewares.size === 0) return { guest }
  const shown = Object.entries(headers).filter(([name]) => showsToken !== true || name !== "authorization")
  return { guest, headers: Object.fromEntries(shown) }
}

/** Whether a path leads to a service that is open to callers without the node's token, and needs none itself. */
export const isOpen = (services: ReadonlyArray<Any>, path: string): boolean => {
  const ofActor = segmentsOf(actorsRoot, path)
  const [name, ...all] = ofActor ?? segmentsOf(root, path) ?? []
  const service = services.find((service) => service.open === true && service.name === name)
  if (service === undefined) return false
  const keyFields = ofActor === undefined ? 0 : keysOfService(service)?.fields.length
  if (keyFields === undefined) return false
  const rest = isLivePath(keyFields, all) ? all.slice(0, -1) : all
  const last = rest.at(-1)
  if (!last || (ofActor === undefined && rest.length > 1)) return false
  const rpc = service.rpcs.requests.get(last)
  return rpc === undefined || accessOf(rpc) !== "token"
}
