/**
 * The way from a client to a deployed node that lies.
 *
 * @module
 */
import type { Keys } from "../../../model/Keys.ts"
import type { Listener, Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import { misanswering } from "../../faults/misanswer.ts"

/** The responses over this transport are changed, and signed again with the node's keys. */
export const withWrongAnswers = (
  { address, connect }: Transport,
  keys: Keys,
  change: (responses: unknown) => unknown,
): Transport => ({
  address,
  connect: (listener) => {
    const { answer, asked } = misanswering(keys, change)
    const noting = (send: (request: Request) => void) => (request: Request) => {
      asked(request)
      send(request)
    }
    return connect({
      ...listener,
      opened: (node, send, cluster) => listener.opened(node, noting(send), cluster),
      responded: (response) => listener.responded(answer(response)),
    })
  },
})

/** A connection that is open once it has `send`. */
interface Link {
  send?: (request: Request) => void
  close?: () => void
}

/** While the node has a twin, that gets the requests too, and both answer. */
export const withTwin = (node: Transport, twin: Transport): Transport => ({
  address: node.address,
  connect: (listener) => {
    let link: Link | undefined
    const ofTwin = (own: Link): Listener => ({
      opened: (_, send) => own.send = send,
      responded: listener.responded,
      silent: () => {},
      lost: () => link = undefined,
    })
    const toTwin = (request: Request) => {
      if (link !== undefined) return link.send?.(request)
      const own: Link = {}
      link = own
      own.close = twin.connect(ofTwin(own))
    }
    const toBoth = (send: (request: Request) => void) => (request: Request) => {
      send(request)
      toTwin(request)
    }
    const close = node.connect({
      ...listener,
      opened: (name, send, cluster) => listener.opened(name, toBoth(send), cluster),
      lost: (problem) => {
        link?.close?.()
        listener.lost(problem)
      },
    })
    return () => {
      link?.close?.()
      close()
    }
  },
})
