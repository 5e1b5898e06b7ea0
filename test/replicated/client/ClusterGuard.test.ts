import { describe, expect, it } from "vitest"
import type { Identity } from "../../../src/model/Identity.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { ClusterGuard } from "../../../src/replicated/client/ClusterGuard.ts"
import type { Listener } from "../../../src/replicated/client/Transport.ts"
import type { Request, Status } from "../../../src/replicated/wire/messages.ts"

const cluster = (id: string | null, ...ancestors: Array<string>): Identity => ({ name: "synod", id, ancestors })
const [live, other, restored] = [cluster("live"), cluster("other"), cluster("restored", "live")]

type Answer = Identity | "down" | "silent" | "old version"

/** A guard over addresses 0, 1, …, at which these nodes answer. */
const guarding = (answers: Array<Answer>, wanted?: string) => {
  const timers = new Map<() => void, number>()
  const open = new Set<Listener>()
  const sent: Array<Request> = []
  const after = (ms: number, fire: () => void) => (timers.set(fire, ms), () => void timers.delete(fire))
  const guard = new ClusterGuard(wanted, after, () => answers.map((_, index) => `${index}`), () => {})
  const transports = answers.map((_, index) =>
    guard.guarded({
      address: `${index}`,
      connect: (listener) => {
        const answer = answers[index]
        open.add(listener)
        if (answer === "down") listener.lost("it is down")
        else if (answer !== "silent") {
          listener.opened(NodeId.make("n"), (request) =>
            sent.push(request), answer === "old version" ? undefined : answer)
        }
        return () =>
          open.delete(listener)
      },
    })
  )
  /** Connects, and returns the events so far and later. */
  const connect = (index: number) => {
    const events: Array<string> = []
    const ignore = () => {}
    const lost: Listener["lost"] = (problem) => void events.push(`${problem}`)
    transports[index]?.connect({ opened: () => events.push("opened"), lost, responded: ignore, silent: ignore })
    return events
  }
  return { connect, guard, open, sent, wait: (ms: number) => timers.forEach((due, fire) => due <= ms && fire()) }
}

const opened = ["opened"]
const refused = (words: string) => [expect.stringContaining(words)]

describe("A new client", () => {
  it("takes the one cluster that answers, and keeps no connection but its own", () => {
    const { connect, open } = guarding([live, live, live])
    expect(connect(0)).toEqual(opened)
    expect(open.size).toBe(1)
  })

  it.each<[Array<Answer>, number, number]>([
    [[live, "silent", live], 199, 200],
    [[live, "silent", "down"], 999, 1000],
  ])("waits longer for a silent address if few others answer: %#", (answers, tooShort, enough) => {
    const { connect, wait } = guarding(answers)
    const events = connect(0)
    wait(tooShort)
    expect(events).toEqual([])
    wait(enough)
    expect(events).toEqual(opened)
  })

  it("takes the cluster of most addresses, even if it reaches another one first", () => {
    const { connect, sent } = guarding([other, live, live])
    expect(connect(0)).toEqual(refused('but 1 to cluster "synod" (live)'))
    expect(connect(1)).toEqual(opened)
    expect(connect(0)).toEqual(refused('it belongs to cluster "synod" (other), not to cluster "synod" (live)'))
    expect(sent).toEqual([])
  })

  it.each<[string, Array<Answer>]>([
    ["neither has most addresses", [live, other, "down"]],
    ["one was restored from the other", [live, live, restored]],
  ])("refuses two clusters if %s", (_, answers) => {
    const { connect } = guarding(answers)
    for (const index of [0, 1]) expect(connect(index)).toEqual(refused("give the addresses of one cluster"))
  })

  it("says what to do if its only address leads to several partitions", () => {
    const answers = [live]
    const { connect } = guarding(answers)
    expect(connect(0)).toEqual(opened)
    answers[0] = { ...other, name: "synod-1" }
    expect(connect(0)).toEqual(refused("A balancer must lead to the nodes of only one partition"))
  })

  it("asks for an id if two clusters have one name, and for a name otherwise", () => {
    expect(guarding([live, other], "synod").connect(0)).toEqual(refused("--cluster live or --cluster other"))
    expect(guarding([live, { ...other, name: "test" }]).connect(0)).toEqual(refused('name it (option "cluster"'))
  })

  it.each(["staging", "other"])("takes only the cluster that it is told: %s", (wanted) => {
    const { connect } = guarding([live, live, { ...other, name: "staging" }, "old version"], wanted)
    expect(connect(0)).toEqual(refused(`not to "${wanted}"`))
    expect(connect(3)).toEqual(refused(`not to "${wanted}"`))
    expect(connect(2)).toEqual(opened)
  })

  it("says that it was told another cluster, even if the node that it tried last is down", () => {
    const { connect } = guarding([live, "down"], "synd")
    connect(0)
    expect(connect(1)).toEqual(refused('it is down; 0: it belongs to cluster "synod" (live), not to "synd"'))
  })

  it("uses nodes with and without an id while their cluster is upgraded", () => {
    const { connect } = guarding(["old version", cluster(null), cluster(null)])
    expect([0, 1, 2, 0].map(connect)).toEqual([opened, opened, opened, opened])
  })

  it("can ask a node without an id for its status, even if it chose its cluster only while it judged that node", () => {
    const { connect, guard, wait } = guarding([live, cluster(null), "silent"])
    const events = [connect(0), connect(1)]
    wait(1000)
    expect(events).toEqual([opened, refused("has not shown yet")])
    expect(guard.toUndecided("1")).toBeDefined()
  })

  it("learns the id from a node that had none when it connected", () => {
    const answers: Array<Answer> = [cluster(null), "down"]
    const { connect, open, sent } = guarding(answers)
    expect(connect(0)).toEqual(opened)
    expect(sent).toEqual([{ _tag: "AskStatus", id: 0, onceIdentified: true }])
    const [listener] = open
    listener?.responded({ _tag: "Status", id: 0, cluster: live } as Status)
    answers.splice(0, 2, "down", other)
    expect(connect(1)).toEqual(refused("(other), not to"))
  })
})

describe("A client that has its cluster", () => {
  const running = (...later: Array<Answer>) => {
    const answers: Array<Answer> = [live, live, live]
    const client = guarding(answers)
    client.connect(0)
    answers.splice(0, 3, ...later)
    return { ...client, answers }
  }

  it("refuses another one, even at all addresses", () => {
    expect(running(other, other, other).connect(0)).toEqual(refused("(other), not to"))
  })

  it("refuses nodes that show no id, but can ask a new one for its status", () => {
    const { connect, guard } = running(cluster(null), "old version", other)
    expect(connect(0)).toEqual(refused("has not shown yet"))
    expect(connect(1)).toEqual(refused("a version whose clusters have no id"))
    connect(2)
    expect(["0", "1", "2"].filter((address) => guard.toUndecided(address))).toEqual(["0"])
  })

  it("follows a restore once no old node answers, and never goes back", () => {
    const { answers, connect } = running(restored, restored, live)
    expect(connect(0)).toEqual(refused("(restored), not to"))
    answers[2] = "down"
    expect(connect(0)).toEqual(opened)
    answers.fill(live)
    expect(connect(2)).toEqual(refused("(live), not to"))
  })

  it("follows a second restore from the same backup, and does not go back to the first", () => {
    const { answers, connect } = running(restored, restored, restored)
    expect(connect(0)).toEqual(opened)
    answers.fill(cluster("again", "live"), 0, 2)
    expect(connect(0)).toEqual(refused("(again), not to"))
    answers[2] = "down"
    expect(connect(0)).toEqual(opened)
    answers.fill(restored)
    expect(connect(0)).toEqual(refused("(restored), not to"))
  })
})
