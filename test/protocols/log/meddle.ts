/** Plants a mistake in a replica, between a stimulus and its handler. */
import type { ReplicaOptions } from "../../../src/protocols/log/settings.ts"
import type { Message, Role } from "../../../src/role/mod.ts"

type Make<State extends object, Receives extends Message.Any> = (options: ReplicaOptions) => Role.Role<State, Receives>

type Handle<State extends object, Receives extends Message.Any> = Role.Role<State, Receives>["handle"]

export const meddling = <State extends object, Receives extends Message.Any>(makeReplica: Make<State, Receives>) =>
(
  between: (
    handle: Handle<State, Receives>,
    ...asked: Parameters<Handle<State, Receives>>
  ) => ReturnType<Handle<State, Receives>>,
): Make<State, Receives> =>
(options) => {
  const replica = makeReplica(options)
  return { ...replica, handle: (...asked) => between(replica.handle, ...asked) }
}
