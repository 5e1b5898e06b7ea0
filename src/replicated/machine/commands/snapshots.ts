/**
 * The services in a snapshot of a log that holds commands. Their states are in the JSON of their Schemas.
 *
 * @module
 */
import { messageOf } from "../../../internal/messageOf.ts"
import { ChangeHistory } from "../Changes.ts"
import type { Compiled } from "../service/Procedure.ts"
import type { ServiceInstance } from "../ServiceInstance.ts"
import { ServiceRecord } from "../ServiceRecord.ts"
import type { StateMachineImage } from "../snapshot/Image.ts"
import type { Work } from "../snapshot/Work.ts"
import { UncommittedWrites } from "../transactions/UncommittedWrites.ts"
import { UnsupportedEntry } from "../log/UnsupportedEntry.ts"
import { DecodedState, decodedStateOf, refuseMigrations, type ServiceImage } from "./CommandEvaluator.ts"

/** The rows of large tables are encoded only when the image is written. */
export const imageOf = (service: ServiceInstance, { history, name }: ServiceRecord): ServiceImage => ({
  name,
  ...decodedStateOf(service).image,
  ...service.dueWork.image,
  changes: history.image,
})

/** Reads the state of each service. Throws if the snapshot has other services, or data that does not match their Schemas. */
export function* restoring(
  { services: images, transactions }: StateMachineImage,
  services: ReadonlyMap<string, ServiceInstance>,
): Work<ReadonlyArray<readonly [ServiceRecord, DecodedState]>> {
  const missing = images.find(({ name }) => !services.has(name))
  if (missing !== undefined) {
    throw new UnsupportedEntry({
      problem: `the snapshot has a state of service "${missing.name}", which this node lacks`,
    })
  }
  const uncommitted = transactions === undefined ? [] : transactions.open.flatMap(({ shadows }) => shadows)
  const restored: Array<readonly [ServiceRecord, DecodedState]> = []
  for (const [name, { service, topicFinder }] of services) {
    const image = images.find((image) => image.name === name)
    if (image !== undefined) refuseMigrations(service)
    const state = yield* DecodedState.restoring(service, image)
    for (const writes of uncommitted) if (writes.service === name) check(UncommittedWrites.restore(writes), service)
    restored.push([new ServiceRecord(name, new ChangeHistory(topicFinder, image?.changes)), state])
  }
  return restored
}

const check = (writes: UncommittedWrites, service: Compiled): void => {
  try {
    writes.decode(service)
  } catch (error) {
    throw new Error(
      `an open transaction does not match the Schema of service "${service.name}": ${messageOf(error)}; ` +
        "start this node with the version of the service that wrote it",
    )
  }
}
