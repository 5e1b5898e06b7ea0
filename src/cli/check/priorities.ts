/**
 * Which subjects `check` simulates first. A program's own code, under the protocol that it deploys, goes before the same code
 * under other protocols.
 *
 * @module
 */
import { Config, Effect, Option } from "effect"
import { defaultName } from "../../serve/protocols.ts"
import type { Subject } from "../../testing/campaign/mod.ts"
import { suiteOf } from "../../testing/campaign/services/Suite.ts"
import { Extensions } from "../Extensions.ts"

/** The subjects of a check. */
export interface Priorities {
  readonly first: ReadonlyArray<Subject>
  /** These get a small share of the time, once the first ones have had some days. */
  readonly later: ReadonlyArray<Subject>
  /** For the name of a subject, those of the others that it stands for. Their days would run and call the same services. */
  readonly alike: ReadonlyMap<string, ReadonlyArray<string>>
}

/** The protocol under a subject that the program has made from one of its services; `undefined` for any other subject. */
const protocolOf = ({ drawsProtocols, name, protocol, tested }: Subject, program: Extensions): string | undefined =>
  tested === undefined || drawsProtocols === true || program.subjects.some((own) => own.name === name)
    ? undefined
    : protocol?.name ?? defaultName

/** Equal for subjects whose days differ only by chance. */
const kindOfDay = (subject: Subject, program: Extensions): string => {
  const { name, protocol, tested } = subject
  const isUsual = tested !== undefined && tested.workload === undefined &&
    Object.keys({ ...tested.options }).length === 0 && protocolOf(subject, program) !== undefined
  if (!isUsual) return name
  const { invariants = [], services } = program
  const { called } = suiteOf(tested.service, undefined, { services, invariants, application: {} })
  return JSON.stringify([protocol?.name, called.map(({ name }) => name).toSorted()])
}

/** A program deploys the protocol that the environment names. Otherwise it may be the default, or one of its own. */
const deployedBy = ({ protocols = [] }: Extensions): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(
    Effect.orDie(Config.option(Config.String("SYNOD_PROTOCOL"))),
    Option.match({ onNone: () => [defaultName, ...protocols.map(({ name }) => name)], onSome: (name) => [name] }),
  )

/** Orders the subjects of a whole program. If it has none under the deployed protocol, all of them go first. */
export const prioritiesOf = Effect.fnUntraced(
  function* (subjects: ReadonlyArray<Subject>): Effect.fn.Return<Priorities> {
    const program = yield* Extensions
    const deployed = new Set(yield* deployedBy(program))
    const groups = [...Map.groupBy(subjects, (subject) => kindOfDay(subject, program)).values()]
    const kept = groups.flatMap((group) => group.slice(0, 1))
    const protocols = new Set(kept.flatMap((subject) => protocolOf(subject, program) ?? []))
    const others = protocols.isDisjointFrom(deployed) ? new Set() : protocols.difference(deployed)
    const isLater = (subject: Subject) => others.has(protocolOf(subject, program))
    return {
      first: kept.filter((subject) => !isLater(subject)),
      later: kept.filter(isLater),
      alike: new Map(
        groups.flatMap(([one, ...rest]) => one === undefined ? [] : [[one.name, rest.map(({ name }) => name)]]),
      ),
    }
  },
)
