/** Which connections close when there are too many. */
import { expect, it } from "vitest"
import { Socket } from "node:net"
import { Crowd } from "../../../src/replicated/server/OpenSockets.ts"

/** A crowd with a limit, and a way to enter it. A `busy` connection sends a request at once. */
const crowdOf = (most: number) => {
  const crowd = new Crowd(most)
  const enter = (address: string, state: "busy" | "idle") => {
    const guest = crowd.enter(new Socket(), address)
    if (guest !== undefined) guest.isIdle = state === "idle"
    return guest
  }
  return { crowd, enter }
}

it("Crowd: an address that holds all connections loses its oldest idle one to another address, and then its latest", () => {
  const { crowd, enter } = crowdOf(4)
  const [busy, idle, , latest] = [enter("a", "busy"), enter("a", "idle"), enter("a", "busy"), enter("a", "busy")]
  expect(enter("b", "busy")).toBeDefined()
  expect([busy, idle, latest].map((guest) => guest?.socket.destroyed)).toEqual([false, true, false])
  expect(enter("c", "busy")).toBeDefined()
  expect([busy, latest].map((guest) => guest?.socket.destroyed)).toEqual([false, true])
  expect([...crowd].map(({ address }) => address).toSorted()).toEqual(["a", "a", "b", "c"])
})

it("Crowd: an address that has its share can only replace an idle connection of its own", () => {
  const { enter } = crowdOf(4)
  const [idle] = [enter("a", "idle"), enter("a", "busy"), enter("b", "busy"), enter("b", "busy")]
  expect(enter("b", "busy")).toBeUndefined()
  expect(idle?.socket.destroyed).toBe(false)
  expect(enter("a", "busy")).toBeDefined()
  expect(idle?.socket.destroyed).toBe(true)
  expect(enter("a", "busy")).toBeUndefined()
})

it("Crowd: a closed connection makes room once, even if it leaves twice", () => {
  const { crowd, enter } = crowdOf(1)
  const guest = enter("a", "busy")
  expect(enter("a", "busy")).toBeUndefined()
  if (guest !== undefined) { for (let twice = 0; twice < 2; twice++) crowd.leave(guest) }
  expect(enter("a", "busy")).toBeDefined()
  expect(enter("a", "busy")).toBeUndefined()
})
