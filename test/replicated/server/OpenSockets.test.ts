/** Which connections close when there are too many. */
import { expect, it } from "vitest"
import { Socket } from "node:net"
import { OpenSockets } from "../../../src/replicated/server/OpenSockets.ts"

/** Open sockets with a limit, and a way to add one. A `busy` connection sends a request at once. */
const crowdOf = (most: number) => {
  const sockets = new OpenSockets(most)
  const enter = (address: string, state: "busy" | "idle") => {
    const client = sockets.enter(new Socket(), address)
    if (client !== undefined) client.isIdle = state === "idle"
    return client
  }
  return { sockets, enter }
}

it("OpenSockets: an address that holds all connections loses its oldest idle one to another address, and then its latest", () => {
  const { sockets, enter } = crowdOf(4)
  const [busy, idle, , latest] = [enter("a", "busy"), enter("a", "idle"), enter("a", "busy"), enter("a", "busy")]
  expect(enter("b", "busy")).toBeDefined()
  expect([busy, idle, latest].map((client) => client?.socket.destroyed)).toEqual([false, true, false])
  expect(enter("c", "busy")).toBeDefined()
  expect([busy, latest].map((client) => client?.socket.destroyed)).toEqual([false, true])
  expect([...sockets].map(({ address }) => address).toSorted()).toEqual(["a", "a", "b", "c"])
})

it("OpenSockets: an address that has its share can only replace an idle connection of its own", () => {
  const { enter } = crowdOf(4)
  const [idle] = [enter("a", "idle"), enter("a", "busy"), enter("b", "busy"), enter("b", "busy")]
  expect(enter("b", "busy")).toBeUndefined()
  expect(idle?.socket.destroyed).toBe(false)
  expect(enter("a", "busy")).toBeDefined()
  expect(idle?.socket.destroyed).toBe(true)
  expect(enter("a", "busy")).toBeUndefined()
})

it("OpenSockets: a closed connection makes room once, even if it leaves twice", () => {
  const { sockets, enter } = crowdOf(1)
  const client = enter("a", "busy")
  expect(enter("a", "busy")).toBeUndefined()
  if (client !== undefined) { for (let twice = 0; twice < 2; twice++) sockets.leave(client) }
  expect(enter("a", "busy")).toBeDefined()
  expect(enter("a", "busy")).toBeUndefined()
})
