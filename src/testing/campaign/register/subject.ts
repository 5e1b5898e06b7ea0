/**
 * Any protocol for registers as the subject of a campaign.
 *
 * @module
 */
import type { RegisterProtocol } from "../../../protocols/register/RegisterProtocol.ts"
import { ofRoles } from "../consensus/ofRoles.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { RegisterClients, situationsOf } from "./RegisterClients.ts"

/** A protocol for registers as a subject. What its clients observe must be linearizable. `tampering` can plant a bug. */
export const ofRegister = (protocol: RegisterProtocol, tampering?: Tampering): Subject =>
  ofRoles(
    protocol,
    {
      layer: protocol.layer,
      situations: situationsOf(protocol),
      clients: (cluster, mix, stage) => new RegisterClients(cluster, mix, stage, protocol),
    },
    tampering,
  )
