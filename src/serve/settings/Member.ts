/**
 * The members of a cluster and their addresses, as settings list them.
 *
 * @module
 */
import { Schema, SchemaTransformation } from "effect"
import * as Location from "../../model/Location.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Contact } from "../../model/View.ts"

/** A member, with its port for peers and its port for clients. */
export interface Member extends Location.Location {
  readonly id: NodeId
}

/** A member as views list it. */
export const contactOf = (member: Member): Contact => ({ node: member.id, address: Location.format(member) })

const texts = (list: string): ReadonlyArray<string> => list.split(",").map((text) => text.trim())

type Parts = Location.Location & { readonly id: string }

const parse = (text: string): Parts | undefined => {
  const [, id = "", address = ""] = /^([^=]+)=(.*)$/.exec(text) ?? []
  const location = Location.parse(address)
  return location && { id, ...location }
}

const problemWith = (members: string): string | undefined =>
  texts(members).filter((text) => parse(text) === undefined).map((text) =>
    `"${text}" is not NAME=HOST:PEER-PORT:CLIENT-PORT${Location.hintOn(text)}`
  )[0]

const Port: Schema.Codec<number> = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 65_535 }))

/** Members, separated by commas, such as `a=10.0.0.1:7101:7201,b=10.0.0.2:7101:7201`. */
export const Members: Schema.Codec<ReadonlyArray<Member>, string> = Schema.String
  .check(Schema.makeFilter((members: string) => problemWith(members)))
  .pipe(Schema.decodeTo(
    Schema.Array(Schema.Struct({ id: NodeId, host: Schema.String, peerPort: Port, clientPort: Port })),
    SchemaTransformation.transform({
      decode: (members: string): ReadonlyArray<Parts> => texts(members).flatMap((text) => parse(text) ?? []),
      encode: (members: ReadonlyArray<Parts>) =>
        members.map((member) => `${member.id}=${Location.format(member)}`).join(","),
    }),
  ))

/** Whether a text is `HOST:PORT`. */
export const isClientPort = (text: string): boolean => /^[^/@]+:\d+$/.test(text) && URL.canParse(`ws://${text}`)

const problemWithClientPorts = (list: string): string | undefined => {
  const wrong = texts(list).find((text) => !isClientPort(text))
  return wrong === undefined ? undefined : `"${list}" is not HOST:CLIENT-PORT${Location.hintOn(wrong)}`
}

/** The ports for clients of some nodes, separated by commas, such as `10.0.0.1:7201,10.0.0.2:7201`. */
export const ClientPorts: Schema.Codec<ReadonlyArray<string>, string> = Schema.String
  .check(Schema.makeFilter(problemWithClientPorts))
  .pipe(Schema.decodeTo(
    Schema.Array(Schema.String),
    SchemaTransformation.transform({ decode: texts, encode: (all: ReadonlyArray<string>) => all.join(",") }),
  ))

const hasPort = (host: string): boolean => /^(\[.*\]|[^:]*)(:\d+)+$/.test(host)

const problemWithListenHost = (host: string): string | undefined => {
  if (hasPort(host)) return `"${host}" has a port: give only the host, since the ports are those among the members`
  if (/^\[[^[\]]+\]$|^[^[\]]+$/.test(host)) return undefined
  return `"${host}" is not a host: put brackets around a whole IPv6 address, as in [::1], or leave them out`
}

/** A host to listen on. An IPv6 address may be in brackets, which are removed. */
export const ListenHost: Schema.Codec<string, string> = Schema.String
  .check(Schema.makeFilter(problemWithListenHost))
  .pipe(Schema.decodeTo(
    Schema.String,
    SchemaTransformation.transform({ decode: Location.bare, encode: (host: string) => host }),
  ))
