/**
 * The partitions in a directory of `synod start`, and the files by which a split asks it for new nodes.
 *
 * @module
 */
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { Effect, Equal, Option, Schema } from "effect"
import * as Durable from "../../internal/durable.ts"
import { writing } from "../../internal/files.ts"
import { NodeId } from "../../model/NodeId.ts"
import type { Contact } from "../../model/View.ts"
import { contactOf, type Member } from "../../serve/settings/Member.ts"
import { PartitionRefused } from "../../partitions/contract.ts"
import { maxStartProcesses } from "../limits.ts"

/** The first port, the nodes per partition, and the partitions that the first start is to make: 1 once it has. */
const Plan = Schema.fromJsonString(Schema.Struct({ port: Schema.Int, nodes: Schema.Int, founding: Schema.Int }))
export type Plan = typeof Plan.Type

export const planName = "partitions.json"

export const planIn = (root: string): Plan | undefined =>
  existsSync(join(root, planName))
    ? Option.getOrUndefined(Schema.decodeOption(Plan)(readFileSync(join(root, planName), "utf8")))
    : undefined

/** It leaves an equal plan alone, so a kill cannot cut that short, and a full disk does not prevent a start. */
export const record = (root: string, plan: Plan) =>
  Equal.equals(planIn(root), plan)
    ? Effect.void
    : writing(join(root, planName), (file) => Durable.write(file, JSON.stringify(plan)))

export const directoryOf = (root: string, number: number): string =>
  number === 0 ? root : join(root, `partition-${number}`)

/** The partitions besides the first. */
export const numbersIn = (root: string): ReadonlyArray<number> =>
  readdirSync(root).flatMap((name) => /^partition-([1-9]\d*)$/.exec(name)?.[1] ?? [])
    .map(Number).sort((a, b) => a - b)

/** The ports of a partition follow those of the one before. */
export const membersOf = ({ nodes, port }: Omit<Plan, "founding">, number = 0, name = "a"): ReadonlyArray<Member> =>
  Array.from({ length: nodes }, (_, index) => ({
    id: NodeId.make(String.fromCharCode(name.charCodeAt(0) + index)),
    host: "127.0.0.1",
    peerPort: port + number * nodes + index,
    clientPort: port + number * nodes + index + 100,
  }))

export const addressesOf = (members: ReadonlyArray<Member>): string =>
  members.map(({ clientPort, host }) => `${host}:${clientPort}`).join()

export const checkRoom = (nodes: number, partitions: number): Effect.Effect<void, PartitionRefused> => {
  const problem = `${partitions} partitions need ${nodes * partitions} nodes, and synod start runs at most ` +
    `${maxStartProcesses}: run the others with synod serve`
  return nodes * partitions > maxStartProcesses ? new PartitionRefused({ problem }) : Effect.void
}

/** This file stays until the command has seen its split succeed. So a repeated command finds the same nodes. */
const requestOf = (root: string, number: number, source: number) => join(root, `split-${source}-to-${number}`)

/** The splits that want nodes. */
export const requestsIn = (root: string): ReadonlyArray<{ readonly source: number; readonly number: number }> =>
  (existsSync(root) ? readdirSync(root) : []).flatMap((name) => {
    const [, source, number] = /^split-(\d+)-to-(\d+)$/.exec(name) ?? []
    return number === undefined ? [] : [{ source: Number(source), number: Number(number) }]
  })

/** The plan of a directory, if its first partition has some of these members. */
export const planOf = (root: string, members: ReadonlyArray<Contact>): Plan | undefined => {
  const plan = planIn(root)
  const isListed = (member: Member) => members.some(({ address }) => address === contactOf(member).address)
  return plan && membersOf(plan).some(isListed) ? plan : undefined
}

/** Asks for the nodes of a new partition, and returns their addresses. */
export const request = Effect.fnUntraced(function* (root: string, plan: Plan, source: number, taken: Iterable<number>) {
  const requests = requestsIn(root)
  const used = new Set([...taken, ...numbersIn(root), ...requests.map(({ number }) => number)])
  const number = requests.find((one) => one.source === source)?.number ?? Math.max(...used) + 1
  yield* checkRoom(plan.nodes, number + 1)
  yield* writing(requestOf(root, number, source), (file) => Durable.write(file, ""))
  return addressesOf(membersOf(plan, number))
})

export const withdraw = (root: string, source: number, number: number) =>
  writing(requestOf(root, number, source), Durable.remove)
