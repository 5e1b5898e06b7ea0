/**
 * Starts the nodes of a run, and the proxies between them.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import { Effect, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import type { PublicKeys } from "../../replicated/wire/Signatories.ts"
import { privateNameOf, publicName } from "../../serve/settings/keyFiles.ts"
import { Addresses, type Cluster } from "./Addresses.ts"
import { freePorts, portsFrom, type PortTaken } from "./freePorts.ts"
import * as Liars from "./lies/Liars.ts"
import * as Links from "./links/Links.ts"
import type { Target } from "./LiveNemesis.ts"
import * as LiveNode from "./LiveNode.ts"
import type { Urls } from "./Load.ts"
import type { RunReporter } from "./RunReporter.ts"

/** What the nodes run, and where. */
export interface Options {
  /** The protocol of the log, as `synod serve` takes it. Default: that of a node that is not told another. */
  readonly protocol?: string
  /** The setting `viewService` of the nodes. Default: none. */
  readonly viewService?: string | undefined
  /** The keys of the nodes, and the directory with their files. Default: the nodes share a secret. */
  readonly keys?: { readonly directory: string; readonly publicKeys: PublicKeys } | undefined
  /** The first of the ports for nodes and proxies. Default: any that are free. */
  readonly port?: number | undefined
  /** The main module of the program that the nodes run: `synod`, or a program with the same command line. */
  readonly program: string
  /** A directory for disks and logs. */
  readonly directory: string
}

/** Running nodes. */
export interface Nodes extends Target {
  readonly addresses: Addresses
  /** Where clients reach the cluster of this name. */
  readonly urlsOf: (cluster: string) => Urls
}

/** Small, so that nodes take and send snapshots during the run. */
const snapshotBytes = 256 * 1024

/** No check judges a liar. Its own lies may well make it exit. */
const lenient = (reporter: RunReporter): RunReporter => ({ ...reporter, violated: reporter.happened })

/** Starts everything. It ends when the scope closes. */
export const startNodes: (
  options: Options & Pick<LiveNode.Options, "command">,
  clusters: ReadonlyArray<Cluster>,
  liars: ReadonlyArray<NodeId>,
  reporter: RunReporter,
) => Effect.Effect<Nodes, PortTaken, Scope.Scope> = Effect.fnUntraced(function* (options, clusters, lying, reporter) {
  const { directory, keys, port, program, protocol, viewService } = options
  const { count } = new Addresses(clusters, lying, 0)
  const addresses = new Addresses(
    clusters,
    lying,
    yield* port === undefined ? freePorts(count) : portsFrom(port, count),
  )
  const links = yield* Links.make(addresses)
  const secret = randomBytes(32).toString("base64")
  const envOf = (copy: NodeId) => ({
    ...addresses.settingsOf(copy),
    SYNOD_SNAPSHOT_BYTES: `${snapshotBytes}`,
    ...keys === undefined ? { SYNOD_SECRET: secret } : {
      SYNOD_PUBLIC_KEYS: `${keys.directory}/${publicName}`,
      SYNOD_PRIVATE_KEY: `${keys.directory}/${privateNameOf(withoutTwin(copy))}`,
    },
    ...protocol === undefined ? {} : { SYNOD_PROTOCOL: protocol },
    ...viewService === undefined ? {} : { SYNOD_VIEW_SERVICE: viewService },
  })
  const liars = yield* Liars.make({ liars: lying, links, program, directory, envOf })
  const nodes = new Map<NodeId, LiveNode.LiveNode>()
  for (const node of addresses.nodes) {
    const started = yield* LiveNode.make({
      node,
      program,
      directory: `${directory}/${node}`,
      log: `${directory}/${node}.log`,
      env: envOf(node),
      ...options.command && { command: options.command },
      ...lying.includes(node) ? { ...liars.processOf(node), reporter: lenient(reporter) } : { reporter },
    })
    nodes.set(node, started)
  }
  const urlsOf = (cluster: string): Urls => {
    const own = clusters.flatMap(({ name, nodes }) => name === cluster ? nodes : [])
    const urls = (some: ReadonlyArray<NodeId>) => some.map((node) => addresses.urlOf(node))
    const correct = own.filter((node) => !lying.includes(node))
    return { all: urls(own), correct: urls(correct), alone: keys === undefined ? urls(own) : [] }
  }
  return { nodes, links, liars, reporter, addresses, urlsOf }
})
