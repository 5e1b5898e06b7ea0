/** The manual's tables of limits, beside the `limits.ts` of each room. */
import { expect, it } from "vitest"
import * as jobs from "../../src/actors/jobs/limits.ts"
import { maxErrorLength, maxJobsPerName, maxLaneLength, maxNesting, maxRunWeight } from "../../src/actors/limits.ts"
import { maxLogBytes, minLogBytes } from "../../src/cli/backup/Archive.ts"
import * as files from "../../src/cli/files/limits.ts"
import { knobs } from "../../src/internal/knobs.ts"
import * as oidc from "../../src/oidc/limits.ts"
import * as client from "../../src/replicated/client/limits.ts"
import * as machine from "../../src/replicated/machine/limits.ts"
import { maxDefectLength } from "../../src/replicated/machine/run/longDefects.ts"
import * as replica from "../../src/replicated/replica/limits.ts"
import * as server from "../../src/replicated/server/limits.ts"
import * as wire from "../../src/replicated/wire/limits.ts"
import { maxRows } from "../../src/replicated/wire/rows.ts"
import * as serve from "../../src/serve/limits.ts"
import * as groups from "../../src/services/groups/limits.ts"
import * as services from "../../src/services/limits.ts"
import { textOf } from "./page.ts"

const { standard } = machine
const guestRoom = machine.guestShare * standard.answersLength

/** The numbers in each row. Times are in milliseconds. */
const inCode = {
  "one call": [server.maxFrameBytes],
  "the body of an HTTP request": [server.maxFrameBytes - server.bytesBesideBody],
  "headers of a call": [wire.maxHeadersLength],
  "an `Idempotency-Key`": [machine.maxIdempotencyKeyLength],
  "a client's calls in flight, and likewise its reads": [client.maxInFlight],
  "length of a client's calls in flight, and of its reads": [knobs.maxInFlightLength],
  "sessions": [standard.sessions],
  "life of an unused session": [standard.sessionTimeToLiveMs],
  "kept answers, one or all together": [standard.answersLength],
  "the answer of a read, or the changes of one call": [wire.maxAnswerBytes],
  "PBFT: the changes of one call": [wire.maxSignedChangesLength],
  "the text of a defect; a longer one is cut": [maxDefectLength],
  "answers remembered by key": [standard.answersLength],
  "watches per connection": [replica.maxWatches],
  "live queries per connection": [replica.maxWatches],
  "calls whose changes are kept for watches": [standard.historyCalls],
  "kept changes per service": [standard.historyLength],
  "topics of dropped changes": [standard.historyLength],
  "a token for [`Oidc`](sign-in.md#the-provider)": [oidc.maxTokenLength],
  "a download from its provider": [oidc.maxDownloadBytes, oidc.downloadTimeoutMs],
  "connections of clients per node": [server.maxConnections],
  "probes that a node forwards at once": [server.maxForwardedProbes],
  "wait for the first request": [server.handshakeTimeoutMs],
  "wait for a further request": [server.idleTimeoutMs],
  "wait for a request's body": [server.handshakeTimeoutMs],
  "an unread HTTP answer without progress": [server.unreadTimeoutMs],
  "all unread HTTP answers": [server.maxUnreadBytes],
  "unread responses on one WebSocket": [server.maxUnsentBytes, server.maxLongShare * server.maxUnsentBytes],
  "all unread responses on WebSockets": [server.maxFullSockets * server.maxUnsentBytes],
  "PBFT: all watches and waiting requests": [replica.maxHeldLength],
  "connections of guests": [],
  "waiting requests per connection, guaranteed": [server.assuredGuestRequests],
  "waiting requests per connection, at most": [server.sharedGuestRequests / 2],
  "waiting requests of all guests": [server.sharedGuestRequests],
  "watches and live queries per connection, guaranteed": [server.assuredGuestWatches],
  "watches and live queries per connection, at most": [server.sharedGuestWatches / 2],
  "watches and live queries of all guests": [server.sharedGuestWatches],
  "long requests and unread answers per node": [server.maxGuestsLength],
  "sessions of guests with their kept answers": [guestRoom],
  "idle sessions of guests": [guestRoom / machine.guestSessionLength],
  "answers remembered by key for guests": [guestRoom],
  "a key": [services.keyLength.least, services.keyLength.most],
  "a value": [],
  "conditions of a `Transact`": [services.partsOfTransaction.most],
  "writes per branch of a `Transact`": [services.partsOfTransaction.most],
  "length of a `Transact`": [services.lengthOfTransaction.most],
  "values at the conditions of a failed `Transact`": [services.lengthOfFound.most],
  "entries of a range": [services.entriesOfRange.most],
  "length of a range": [services.maxRangeLength],
  "keys of a lease": [services.keysOfLease.most],
  "time of a lease": [services.timeToLive.least, services.timeToLive.most],
  "the whole store": [],
  "claims per name": [services.claimsOfName.most],
  "a name or an owner": [...new Set([services.nameLength.most, services.ownerLength.most])],
  "all claims of a service": [services.lengthOfClaims.most],
  "`timeout` of an attempt": [wire.maxAttemptMs],
  "calls and reads of a transaction": [machine.maxTransactionCalls],
  "locks of a transaction (two per changed row)": [machine.maxTransactionLocks],
  "length of a transaction": [machine.maxTransactionLength],
  "open transactions": [machine.maxOpenTransactions],
  "length of all open transactions": [machine.maxOpenLength],
  "aborts that a home remembers": [machine.maxAbortedTransactions],
  "time for which it remembers one": [wire.maxDeadlineMs],
  "commits kept for clusters that were given up": [machine.maxAbandonedCommits],
  "calls and reads that wait for locks": [machine.maxWaiters],
  "length of those that wait": [machine.maxWaitersLength],
  "rows in a batch or a page of [`/v1/tables`](../../../../docs/rows.md)": [maxRows],
  "rows in a page of a table on the disk": [machine.maxPageRowsOnDisk],
  "milliseconds after which a page ends": [machine.pageMs],
  "characters after which a page ends": [machine.pageLength],
  "entries shown of the HashMaps, HashSets and inner tables of a state or a row": [
    machine.maxShownEntries,
    machine.maxShownLength,
  ],
  "log that a node keeps for archives that lag": [serve.maxBacklogIn(Infinity)],
  "archives that a node knows": [serve.maxArchives],
  "silence after which a node forgets an archive": [serve.maxArchiveSilenceMs],
  "log after which an archive gets a new base": [minLogBytes, maxLogBytes],
  "a row of an [import](../../../docs/import-export.md)": [],
  "lines down to the header": [files.maxHeaderRow],
  "faults that a check names": [files.maxFaults],
  "columns of an export, before it writes whole rows": [files.maxColumns],
  "a message, question or answer": [groups.maxMessageLength],
  "a state that a newcomer inherits": [groups.maxStateLength],
  "a member's unread events, and likewise its waiting questions": [groups.defaultCapacity],
  "length of those events, and of those questions": [groups.maxWaitingLength],
  "its reserve beyond those, while the senders slow down": [groups.reserve, groups.reserveLength],
  "messages of a member under way, before further ones wait": [groups.maxInFlight, groups.maxInFlightLength],
  "members per group": [groups.maxMembersPerGroup],
  "members per process": [groups.maxMembersPerProcess],
  "members per cluster": [groups.maxMembers],
  "processes per cluster": [groups.maxProcesses],
  "the payload of [a job](jobs.md)": [jobs.maxPayloadBytes],
  "its result, or a declared error": [jobs.maxReportBytes],
  "an actor's jobs with one `name`": [maxJobsPerName],
  "the last error of a job": [maxErrorLength],
  "the lease of an attempt": [jobs.leaseMs],
  "lost attempts": [jobs.maxLosses, jobs.maxSharedLosses],
  "undelayed messages between two actors, or jobs with one `orderBy`": [maxLaneLength],
  "the common room of a type of actor": [knobs.outboxWeight],
  "all that one run of a handler sends": [maxRunWeight],
  "levels of JSON in a message, or in a job's payload or result": [maxNesting],
  "lease of a process": [groups.minLeaseMs, groups.maxLeaseMs],
  "name of a group or member": [groups.maxNameLength],
}

const factors = new Map(
  Object.entries({
    Ki: 2 ** 10,
    KiB: 2 ** 10,
    Mi: 2 ** 20,
    MiB: 2 ** 20,
    seconds: 1000,
    hour: 3_600_000,
    day: 86_400_000,
    days: 86_400_000,
  }),
)

const numbersIn = (cell: string) =>
  Array.from(
    cell.matchAll(/ (\d[\d,]*)(?= (\w*))/g),
    ([, digits = "", unit = ""]) => Number(digits.replaceAll(",", "")) * (factors.get(unit) ?? 1),
  )

/** The tables that the manual links to, since few readers need them. */
const besideTheCode = [
  "src/cli/backup/README.md#limits-of-archives",
  "src/cli/files/README.md#limits",
  "src/replicated/README.md#limits-of-transactions",
  "src/replicated/machine/operator/README.md#limits",
  "src/replicated/server/README.md#limits-of-connections",
  "src/replicated/server/README.md#limits-of-guests",
  "src/replicated/server/README.md#limits-of-sessions",
  "src/services/groups/README.md#limits",
]

it("every row of the manual's limits has the numbers of the code", () => {
  const [inManual = ""] = textOf("docs/limits.md").split("## Capacity")
  const tables = [inManual, ...besideTheCode.map(textOf)].join("\n")
  const rows = Array.from(
    tables.matchAll(/^\| (?!what|-)(.+?) +\|(.+)\|$/gm),
    ([, what, cell = ""]) => [what, numbersIn(cell)],
  )
  expect(Object.fromEntries(rows)).toEqual(inCode)
})
