/** A misspelled option opens no node and passes no check. Other unknown options only cause a warning. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Cause, Effect, Redacted, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { afterEach, beforeEach, expect, it, vi } from "vitest"
import { problemWithInvariants } from "../../src/cli/subjects.ts"
import { KeyValue, ReplicatedService, Table } from "../../src/mod.ts"
import { resolveOptions } from "../../src/network/websocket/settings.ts"
import { Raft } from "../../src/protocols/mod.ts"
import { checkDefinition } from "../../src/protocols/Claims.ts"
import { settle } from "../../src/replicated/server/settings.ts"
import { doubtsAbout, gather } from "../../src/serve/settings/load.ts"
import { Campaign } from "../../src/testing/campaign/mod.ts"
import { Model, ofProtocol, ofService, PaxosWorlds, Property, standardWorlds } from "../../src/testing/mod.ts"

beforeEach(() => void vi.spyOn(console, "warn").mockImplementation(() => {}))
afterEach(() => void vi.restoreAllMocks())

const outcomeOf = (call: () => unknown) =>
  Effect.suspend(() => {
    const result = call()
    return Effect.isEffect(result) ? result as Effect.Effect<unknown, unknown> : Effect.void
  }).pipe(Effect.matchCause({ onFailure: Cause.pretty, onSuccess: () => "accepted" }), Effect.runPromise)

const [listen, secret] = [{ hostname: "127.0.0.1", port: 0 }, "a secret of 16 and more characters"]
const pem = { certificate: "", key: Redacted.make("") }
const never = Property.always("never", () => false)

// None of these opens a port.
const network = (more: object) =>
  resolveOptions({ self: "a", peers: {}, cluster: "c", listen, secret, ...more } as never)
const server = (more: object) => settle({ node: "a", listen, ...more } as never)
const node = (environment: Record<string, string>) =>
  Effect.provide(gather({ flags: {}, environment }), NodeFileSystem.layer)
const service = (more: object) =>
  ReplicatedService.make("Shop", { rpcs: RpcGroup.make(), state: Schema.Null, handlers: {}, ...more } as never)
const model = (more: object) => Model.make({ name: "mine", nodes: {}, properties: [], ...more } as never)

it.each<readonly [string, () => unknown]>([
  ['"listen.hostname"', () => network({ listen: { host: "127.0.0.1", port: 0 } })],
  ['no "hostname"', () => network({ listen: { address: "127.0.0.1", port: 0 } })],
  ['"tls"', () => network({ ssl: pem })],
  ['"tls"', () => network({ tsl: pem })],
  ['"tls.names"', () => network({ tls: { ...pem, name: () => "a" } })],
  ['"admission"', () => network({ admision: {} })],
  ['"limits.framesPerSecond"', () => network({ limits: { framePerSec: 1, framesPerSec: 1 } })],
  ['no "hostname"', () => server({ listen: { ip: "127.0.0.1", port: 0 } })],
  ['"token"', () => server({ tokn: secret })],
  ['"token"', () => server({ authToken: secret })],
  ['"token"', () => server({ apiKey: secret })],
  ['"operatorToken"', () => server({ token: secret, opratorTokn: secret })],
  ['"operatorToken"', () => server({ token: secret, adminToken: secret })],
  ['"operatorPaths"', () => server({ operatorPath: "/admin" })],
  ['"tls.authority"', () => server({ tls: { ...pem, ca: "" } })],
  ['"token" is not set', () => node({ SYNOD_TOKN: secret })],
  ['"token" is not set', () => node({ synod_token: secret })],
  ['"operatorToken" is not set', () => node({ SYNOD_TOKEN: secret, SYNOD_OPERATORTOKEN: secret })],
  ["rpcs.middleware", () => service({ middleware: [] })],
  ['"watchMiddleware"', () => service({ watchMiddlewares: [] })],
  ['"topics"', () => service({ topic: () => [] })],
  ['"protected"', () => Table.schema(Schema.String, { key: String, protect: true } as never)],
  ['"bears"', () => checkDefinition("log", { name: "mine", bear: ["lies"] } as never)],
  ['"faults"', () => model({ fault: { loss: 1 } })],
  ['"faults.restarts"', () => model({ faults: { crashes: 1 } })],
  ['"faults.partitions"', () => model({ faults: { partitions: 1 } })],
  ['"invariants"', () => model({ invariants: [never] })],
  ['"faults"', () => PaxosWorlds.duel("duel", { fault: { restarts: 2 } } as never)],
  ['"crashes"', () => standardWorlds(Raft.raft, { crash: 2 } as never)],
  ['"network"', () => ofProtocol(Raft.raft, { netwrok: () => {} } as never)],
  ['"situations"', () => ofService(KeyValue, { situation: [] } as never).draw],
  ['"durationMs"', () => Campaign.run({ subjects: [], duration: 1 } as never, {} as never, () => Effect.void)],
  ['"services"', () => Effect.fail(problemWithInvariants({ services: [], subjects: [], options: { service: [] } }))],
])("%#: the refusal names %s", async (words, call) => expect(await outcomeOf(call)).toContain(words))

it.each<() => unknown>([
  () => network({ id: "a", members: [], token: secret, listen: { ...listen, family: "IPv4" } }),
  () => server({ name: "a", cluster: "c", secret, host: "a", token: secret, tokens: 2 }),
  // Those of clients, of Kubernetes, and of the user.
  () => node({ SYNOD_AUTHORITY: "a.pem", SYNOD_KEYS: "k", SYNOD_SIGNING_KEY: "k", SYNOD_FENCING_TOKEN: "1" }),
  () => node({ SYNOD_PORT: "", SYNOD_CLIENTS_PORT_7200_TCP: "", SYNOD_PEER_SERVICE_HOST: "", SYNOD_CLIENT_PORT: "" }),
  () => node({ SYNOD_TOKEN: secret, SYNOD_TOKEN_FILE: "/token", SYNOD_URL: "", GITHUB_TOKEN: "" }),
  () => node({ SYNOD_TOKEN: secret, SYNOD_ADMIN_EMAIL: "ada@example.com" }),
  () => service({ topic: "orders", title: "The shop" }),
  () => model({ title: "mine", faults: {}, fault: "none" }),
])("%#: harmless names are accepted", async (call) => expect(await outcomeOf(call)).not.toMatch(/no option|no setting/))

it.each([
  ["SYNO_PASSWORD", "use SYNOD_TOKEN"],
  ["SYNO_TOKEN", "use SYNOD_TOKEN"],
  ["SYNDO_TOKEN", "use SYNOD_TOKEN"],
  ["SYNOD_TOKENS", "use SYNOD_TOKEN"],
  ["SYNOD_TOKEN_TTL", "use SYNOD_TOKEN"],
  ["SYNOD_TOKEN_FILE", "use SYNOD_TOKEN"],
  ["SYNOD_PEER_CERT", "use SYNOD_PEER_CERTIFICATE"],
  ["SYNOD_ALLOW_CLIENTS", "use SYNOD_ALLOWED_CLIENTS"],
  ["SYNOD_OP_TOKEN", "use SYNOD_OPERATOR_TOKEN"],
  ["SYNOD_TLS_CERT", "use SYNOD_CLIENT_CERTIFICATE"],
  ["SYNOD_TLS_KEY", "use SYNOD_CLIENT_KEY"],
  ["SYNOD_CONFIG", "by --config"],
])("%s may belong to another program, so it only causes a warning", async (variable, cure) => {
  const environment = { [variable]: secret }
  const given = await Effect.runPromise(node(environment))
  expect(doubtsAbout({ flags: {}, environment }, given)).toEqual([expect.stringMatching(`${variable} .*${cure}`)])
})
