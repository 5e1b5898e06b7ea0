/**
 * The list of suites.
 *
 * @module
 */
import type { Suites } from "./harness/Suite.ts"
import { actors } from "./suites/actors.ts"
import { atomicCommit } from "./suites/atomic-commit.ts"
import { campaign } from "./suites/campaign.ts"
import { capacity } from "./suites/capacity.ts"
import { clients } from "./suites/clients.ts"
import { commitLatency } from "./suites/commit-latency.ts"
import { core } from "./suites/core.ts"
import { deploys } from "./suites/deploys.ts"
import { disk } from "./suites/disk.ts"
import { etcd } from "./suites/etcd.ts"
import { failOverSuite } from "./suites/fail-over.ts"
import { failureDetection } from "./suites/failure-detection.ts"
import { files } from "./suites/files.ts"
import { groups } from "./suites/groups.ts"
import { growth } from "./suites/growth.ts"
import { httpLadder } from "./suites/http-ladder.ts"
import { ladder } from "./suites/ladder.ts"
import { liveQueries } from "./suites/live-queries.ts"
import { live } from "./suites/live.ts"
import { neighbours } from "./suites/neighbours.ts"
import { partitions } from "./suites/partitions.ts"
import { primaryBackup } from "./suites/primary-backup.ts"
import { restart } from "./suites/restart.ts"
import { sockets } from "./suites/sockets.ts"
import { spin } from "./suites/spin.ts"
import { storesChaos } from "./suites/stores-chaos.ts"
import { stores } from "./suites/stores.ts"
import { tables } from "./suites/tables.ts"
import { throughput } from "./suites/throughput.ts"
import { transactions } from "./suites/transactions.ts"
import { views } from "./suites/views.ts"
import { work } from "./suites/work.ts"

/** Every suite, in the order of `deno task bench all` and of the page of benchmarks. */
export const suites: Suites = [
  commitLatency,
  throughput,
  core,
  spin,
  campaign,
  disk,
  live,
  ladder,
  httpLadder,
  work,
  etcd,
  growth,
  actors,
  tables,
  neighbours,
  deploys,
  partitions,
  liveQueries,
  failOverSuite,
  views,
  restart,
  capacity,
  files,
  failureDetection,
  atomicCommit,
  transactions,
  primaryBackup,
  sockets,
  clients,
  groups,
  stores,
  storesChaos,
]
