/**
 * Which parts of each suite's results the page of benchmarks shows.
 *
 * @module
 */
import type { Cell } from "../../src/testing/compare/report/Report.ts"

/** A section of a suite's results, or a part of it. Columns are named as they are printed, with their unit. */
export interface Excerpt {
  readonly title: string
  /** For some columns, the cells whose rows are shown. Default: all rows. */
  readonly rows?: { readonly [column: string]: ReadonlyArray<Cell> }
  /** The columns that are left out. Default: none. */
  readonly without?: ReadonlyArray<string>
  /** Whether the notes of the section are shown. Default: false. */
  readonly hasNotes?: boolean
}

/** The excerpts of each suite, by its name. A suite without any is only listed, and needs no recorded results. */
export interface Contents {
  readonly [suite: string]: ReadonlyArray<Excerpt>
}

const gaps = ["shortest (ms)", "p99 (ms)"]

const pings = { rows: { "ping interval (ms)": [100] }, without: [...gaps, "longest (ms)"] }

/** The suites of `docs/benchmarks.md`. All others are in `bench/README.md`. */
export const headlineSuites: ReadonlyArray<string> = ["commit-latency", "etcd", "growth"]

/** The contents of both pages. A suite has excerpts only if another page links to its figures. */
export const contents: Contents = {
  "commit-latency": [
    { title: "Round trips and milliseconds" },
    {
      title: "Between regions",
      rows: { regions: ["3 regions"] },
      without: ["Raft (ms)", "Viewstamped Replication (ms)", "PBFT (ms)"],
    },
    {
      title: "Latency by rate of conflicts",
      rows: { protocol: ["Paxos", "Multi-Paxos", "Fast Paxos", "CASPaxos", "Mencius", "EPaxos"] },
      without: ["25% (ms)", "75% (ms)"],
    },
  ],
  "throughput": [],
  "core": [],
  "spin": [{ title: "Paxos with two proposers and three acceptors", hasNotes: true }],
  "campaign": [],
  "disk": [],
  "live": [],
  "ladder": [],
  "http-ladder": [],
  "work": [],
  "etcd": [
    { title: "Synod's figures divided by etcd's", hasNotes: true },
    { title: "Puts", rows: { system: ["Synod"] } },
    { title: "The cost of these puts", rows: { clients: [1, 256] }, without: ["puts per CPU second"] },
    { title: "Linearizable reads, divided by etcd's" },
    { title: "95% reads, divided by etcd's" },
  ],
  "growth": [
    { title: "Calls", without: ["p99 of gets (ms)", "p99 of ranges (ms)"], hasNotes: true },
    { title: "Pauses and recovery" },
    { title: "Memory and disk" },
  ],
  "actors": [{ title: "Calls to actors" }, { title: "Messages, timers and idle actors" }],
  "tables": [],
  "neighbours": [{ title: "A healthy actor beside a bad neighbour", hasNotes: true }],
  "deploys": [{ title: "A rolling deploy with two migrations", hasNotes: true }],
  "partitions": [{ title: "Simulated partitions" }, { title: "Real partitions" }, { title: "A real split" }],
  "live-queries": [{ title: "From a post to its reader" }, { title: "Many readers" }],
  "fail-over": [
    { title: "The leader of a live cluster is killed", without: gaps, hasNotes: true },
    { title: "The leader of a live cluster is stopped", without: [...gaps, "acknowledged writes"] },
  ],
  "views": [{ title: "The longest time without an acknowledged write", hasNotes: true }],
  "restart": [],
  "capacity": [],
  "files": [{ title: "Import and export" }],
  "failure-detection": [{
    title: "Detection time against false suspicions",
    rows: { detector: ["timeout, push", "phi-accrual, push"], setting: ["450 ms", "φ = 8"] },
    without: ["worst (ms)", "mean duration of these (ms)"],
  }],
  "atomic-commit": [{ title: "One commit among N participants", rows: { N: [3] }, without: ["syncs in a row"] }],
  "transactions": [
    { title: "Round trips" },
    { title: "Transfers per second" },
    { title: "p99 in milliseconds", rows: { clients: [1, 64] } },
  ],
  "primary-backup": [{ title: "Pings on a jittery link", ...pings }, { title: "Pings on a lossy link", ...pings }],
  "sockets": [],
  "clients": [],
  "groups": [{ title: "Multicast in one group", hasNotes: true }, { title: "Idle groups" }],
  "stores": [{ title: "Operations per second" }],
  "stores-chaos": [],
}
