/**
 * Reads the keys that a node's settings name, and checks that they fit its members.
 *
 * @module
 */
import { Effect, type FileSystem, Option } from "effect"
import * as Membership from "../../model/Membership.ts"
import { NodeId } from "../../model/NodeId.ts"
import * as ClientKeys from "../../replicated/client/quorum/ClientKeys.ts"
import * as Signatories from "../../replicated/wire/Signatories.ts"
import * as Ed25519 from "../../runtime/Ed25519.ts"
import type { OwnKeys } from "../network/contract.ts"
import { readPrivate, readPublic } from "../settings/keyFiles.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"

const blame = (setting: keyof Settings) =>
  Effect.mapError(({ message }: Error) => new InvalidSetting({ setting, problem: message }))

const fileOf = (settings: Settings, setting: "privateKey" | "publicKeys") => {
  const problem = `"${setting}" is not set, and ${settings.protocol} needs it: make the keys with synod keys`
  return Effect.fromOption(settings[setting], () => new InvalidSetting({ setting, problem }))
}

const client = NodeId.make("client")

const allowedIn = Effect.fnUntraced(function* (file: string, ofNodes: Signatories.PublicKeys) {
  const allowed = new Set(Object.values(yield* readPublic(file, 1).pipe(blame("allowedClients"))))
  const [node] = Object.entries(ofNodes).find(([, key]) => allowed.has(key)) ?? []
  if (node === undefined) return allowed
  const problem =
    `${file} has the key of node "${node}", which could then act as a client: give clients keys of their own`
  return yield* new InvalidSetting({ setting: "allowedClients", problem })
})

/** The keys of the node that these settings describe. */
export const read: (settings: Settings) => Effect.Effect<OwnKeys, InvalidSetting, FileSystem.FileSystem> = Effect
  .fnUntraced(function* (settings) {
    const { allowedClients, members, node } = settings
    const [publicFile, privateFile] = [yield* fileOf(settings, "publicKeys"), yield* fileOf(settings, "privateKey")]
    const publicKeys = yield* readPublic(publicFile).pipe(blame("publicKeys"))
    const signatories = Signatories.of(publicKeys)
    const named = members.map(({ id }) => id)
    if (!Membership.isSame(signatories.nodes, named)) {
      const problem = `${publicFile} has keys for ${Membership.list(signatories.nodes)}, but the members are ` +
        `${Membership.list(named)}: both must name the same nodes`
      return yield* new InvalidSetting({ setting: "publicKeys", problem })
    }
    const known = { cluster: signatories.id, publicKeys }
    yield* Ed25519.verifier(known).pipe(blame("publicKeys"))
    const privateKey = yield* readPrivate(privateFile).pipe(blame("privateKey"))
    const keysAs = (node: NodeId) => Ed25519.keys({ ...known, node, privateKey })
    const owner = yield* Effect.findFirst(named, (member) => Effect.isSuccess(keysAs(member)))
    if (Option.isSome(owner) && owner.value !== node) {
      const problem =
        `${privateFile} holds the key of "${owner.value}", and this node is "${node}": give it its own key`
      return yield* new InvalidSetting({ setting: "privateKey", problem })
    }
    return {
      ...yield* keysAs(node).pipe(blame("privateKey")),
      signatories,
      allowed: Option.isSome(allowedClients) ? yield* allowedIn(allowedClients.value, publicKeys) : undefined,
      verifyClient: (publicKey, text, signature) =>
        Effect.runSync(Effect.match(Ed25519.verifier({ ...known, publicKeys: { [client]: publicKey } }), {
          onSuccess: ({ verify }) => verify(client, text, signature),
          onFailure: () => false,
        })),
      newClient: Effect.orDie(ClientKeys.make(known)),
    }
  })
