/** When a client asks for a token, and who gets which. */
import { expect, it } from "vitest"
import { claimsOf } from "../../src/client/claims.ts"
import { type GetToken, type Token, type TokenClock, Tokens } from "../../src/client/Tokens.ts"
import { Provider, saidBy, tokenOf } from "./Provider.ts"

/** A device whose clock may be wrong, and whose timers may stand still. */
class Device implements TokenClock {
  trueMs = 1_800_000_000_000
  aheadMs = 0
  readonly timers = new Set<{ dueMs: number; readonly run: () => void }>()
  readonly nowMs = () => this.trueMs + this.aheadMs
  readonly after = (delayMs: number, run: () => void) => {
    const timer = { dueMs: this.trueMs + delayMs, run }
    this.timers.add(timer)
    return () => this.timers.delete(timer)
  }

  pass(ms: number): void {
    const endMs = this.trueMs + ms
    while (true) {
      const [next] = [...this.timers].toSorted((a, b) => a.dueMs - b.dueMs)
      if (next === undefined || next.dueMs > endMs) break
      this.timers.delete(next)
      this.trueMs = next.dueMs
      next.run()
    }
    this.trueMs = endMs
  }

  sleep(ms: number): void {
    this.trueMs += ms
    for (const timer of this.timers) timer.dueMs += ms
  }
}

const setUp = (wrap: (getToken: GetToken) => GetToken = (getToken) => getToken) => {
  const device = new Device()
  const provider = new Provider(() => device.trueMs)
  const tokens = new Tokens(wrap(provider.getToken), device, () => {})
  const newUsers: Array<number> = []
  tokens.subscribe(({ identity }, isNewUser) => isNewUser && newUsers.push(identity))
  /** What a request that is made now receives, at once or later. */
  const ask = (refused?: Token) => {
    const received: Array<Token | undefined> = []
    const receive = (token: Token | undefined) => void received.push(token)
    if (refused === undefined) tokens.get(receive, tokens.owner())
    else tokens.replace(refused, receive)
    return received
  }
  const secondsLeft = ([token]: ReadonlyArray<Token | undefined>) =>
    saidBy(token?.headers.authorization)!.exp - device.trueMs / 1000
  return { ask, device, newUsers, provider, secondsLeft, tokens }
}

/** Holds each token back until the test hands it over. */
const setUpSlow = () => {
  const waiting: Array<() => void> = []
  const all = setUp((getToken) => (options) => {
    const token = getToken(options)
    return new Promise((resolve) => waiting.push(() => resolve(token)))
  })
  const finish = async (at: number) => {
    waiting[at]!()
    await Promise.resolve()
  }
  return { ...all, finish }
}

it.each([0, -86_400_000, 86_400_000])(
  "tokens are renewed by their lifetime, on a clock that is %i ms ahead",
  (aheadMs) => {
    const { ask, device, newUsers, provider, secondsLeft } = setUp()
    device.aheadMs = aheadMs
    ask()
    for (let second = 0; second < 3600; second += 7) {
      device.pass(7000)
      expect(secondsLeft(ask())).toBeGreaterThanOrEqual(20)
    }
    // One every 40 seconds, and a few at the start if the first token seems old.
    expect(provider.asked.length).toBeLessThan(95)
    expect(newUsers).toEqual([])
  },
)

it("a cached token that is about to expire is replaced before anybody uses it", () => {
  const { ask, device, provider, secondsLeft } = setUp()
  provider.getToken({ fresh: true })
  device.pass(55_000)
  const received = ask()
  device.pass(0)
  expect(secondsLeft(received)).toBe(60)
})

it("a refusal during a scheduled renewal waits for that renewal, and later ones go on", async () => {
  const { ask, device, finish, provider, secondsLeft } = setUpSlow()
  const first = ask()
  await finish(0)
  device.pass(40_000)
  const replaced = ask(first[0])
  await finish(1)
  expect([secondsLeft(replaced), provider.asked]).toEqual([60, [false, true]])
  device.pass(40_000)
  expect(provider.asked).toEqual([false, true, true])
})

it("a late refusal of an old token gets the present one, without a fetch", () => {
  const { ask, device, provider } = setUp()
  const [old] = ask()
  device.pass(41_000)
  expect(ask(old)).toEqual(ask())
  expect(provider.asked).toEqual([false, true])
})

it("the refusal of a replacement stands, until some time has passed", () => {
  const { ask, device, provider } = setUp()
  const [first] = ask()
  device.pass(1000)
  const [second] = ask(first)
  expect([second === first, ask(second), provider.asked]).toEqual([false, [undefined], [false, true]])
  device.pass(10_000)
  expect(ask(second)[0]).toBeDefined()
})

it("a device that has slept hands out no expired token, although its timer has not fired", () => {
  const { ask, device, secondsLeft } = setUp()
  ask()
  device.sleep(3_600_000)
  expect(secondsLeft(ask())).toBe(60)
})

it("a provider that fails signs nobody out: requests wait, and it is asked again with pauses", () => {
  const { ask, device, newUsers, provider, secondsLeft, tokens } = setUp()
  ask()
  provider.isDown = true
  device.pass(45_000)
  expect(secondsLeft(ask())).toBe(15)
  device.pass(255_000)
  const received = ask()
  expect([received, tokens.problem]).toEqual([[], expect.stringContaining("offline")])
  expect(provider.asked.length).toBeLessThan(30)
  provider.isDown = false
  device.pass(15_000)
  expect(secondsLeft(received)).toBeGreaterThan(44)
  expect([newUsers, tokens.problem]).toEqual([[], undefined])
})

it("a fetch that hangs is given up, and its late result ignored", async () => {
  const { ask, device, finish, provider } = setUpSlow()
  const received = ask()
  provider.user = "bob"
  device.pass(11_000)
  await finish(0)
  expect(received).toEqual([])
  await finish(1)
  expect(saidBy(received[0]?.headers.authorization)?.sub).toBe("bob")
})

it("a request of one user never gets the token of the next", async () => {
  const { ask, device, finish, newUsers, provider, tokens } = setUpSlow()
  const first = ask()
  await finish(0)
  device.sleep(60_000)
  const ofAnn = ask()
  provider.user = "bob"
  tokens.refresh()
  const ofBob = ask()
  await finish(1)
  await finish(2)
  expect([ofAnn, ask(first[0]), newUsers]).toEqual([[undefined], [undefined], [1]])
  expect(saidBy(ofBob[0]?.headers.authorization)?.sub).toBe("bob")
})

it.each([
  ["bob", [0, 1], undefined, [1]],
  ["bob", [1, 0], undefined, [1]],
  ["ann", [0, 1], "ann", []],
  ["ann", [1, 0], "ann", [1]],
])("a request that waits for ann's first token while %s signs in keeps its user", async (user, order, sub, changes) => {
  const { ask, finish, newUsers, provider, tokens } = setUpSlow()
  const received = ask()
  provider.user = user
  tokens.refresh()
  for (const at of order) await finish(at)
  expect([received.map((token) => saidBy(token?.headers.authorization)?.sub), newUsers]).toEqual([[sub], changes])
})

it("a request whose user was never found out gets no later user's token", () => {
  const { ask, provider, tokens } = setUp()
  provider.isDown = true
  const received = ask()
  expect(tokens.stall).toContain("offline")
  provider.isDown = false
  tokens.refresh()
  expect([received, tokens.stall]).toEqual([[undefined], undefined])
})

it("a provider that ignores the demand for a fresh token is not flooded, and its next token is found", () => {
  const { ask, device, provider, secondsLeft } = setUp((getToken) => () => getToken({ fresh: false }))
  ask()
  device.pass(50_000)
  provider.getToken({ fresh: true })
  device.pass(9000)
  expect(secondsLeft(ask())).toBe(51)
  expect(provider.asked.length).toBeLessThan(10)
})

it("a token of another format is replaced after a refusal, and stands for a new user only after a refresh", () => {
  let count = 0
  const { ask, device, newUsers, tokens } = setUp(() => () => `opaque-${++count}`)
  const [first] = ask()
  expect(device.timers.size).toBe(0)
  expect(ask(first)).toMatchObject([{ identity: 0, headers: { authorization: "Bearer opaque-2" } }])
  tokens.refresh()
  expect(newUsers).toEqual([1])
})

it("closing leaves no timer", () => {
  const { ask, device, tokens } = setUp()
  ask()
  tokens.close()
  tokens.refresh()
  expect([ask(), device.timers.size]).toEqual([[], 0])
})

it.each(["", "a.b.c", "e30.bnVsbA.x", tokenOf({ iat: 5, exp: 5 }), tokenOf({ iat: "1", exp: 9 }), tokenOf([1])])(
  "%j has no claims to plan by",
  (token) => expect(claimsOf(token)).toEqual({}),
)
