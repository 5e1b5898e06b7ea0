/**
 * Counts a client's requests and round trips on its connections.
 *
 * @module
 */
import type { Transport } from "../../src/replicated/client/Transport.ts"

/**
 * A request belongs to the round trip after the latest one that had been answered when it was sent. So requests that are
 * under way together share a round trip. Keep-alives are left out, because nothing waits for them.
 */
export class Tally {
  requests = 0
  roundTrips = 0

  /** Wraps a transport, so that this tally counts its traffic. */
  counting({ address, connect }: Transport): Transport {
    return {
      address,
      connect: (listener) => {
        const roundTripOf = new Map<number, number>()
        return connect({
          ...listener,
          opened: (node, send, cluster) =>
            listener.opened(node, (request) => {
              if (request._tag !== "KeepAlive" && "id" in request) {
                this.requests++
                roundTripOf.set(request.id, this.roundTrips + 1)
              }
              send(request)
            }, cluster),
          responded: (response) => {
            const roundTrip = "id" in response ? roundTripOf.get(response.id) : undefined
            if (roundTrip !== undefined) this.roundTrips = Math.max(this.roundTrips, roundTrip)
            listener.responded(response)
          },
        })
      },
    }
  }
}
