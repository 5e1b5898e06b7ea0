/**
 * Why some days leave something unjudged. The names are keys in JSON, so only the text of a report adds the reasons.
 *
 * @module
 */

/** The names under which a verdict lists that traffic. */
export const traffic = {
  amongLiars: "the amount of traffic between the nodes",
  ofApplication: "the amount of traffic, on days with singletons or routes",
} as const

export const ofPaxos = "the roles' messages and disks"

const reasons: ReadonlyMap<string, string> = new Map([
  [traffic.amongLiars, "a liar may send any amount"],
  [traffic.ofApplication, "those may make any number of calls"],
  [ofPaxos, "that needs the messages and fields of Paxos, and a day without liars or lost disks"],
])

/** Names something that was not judged, with the reason if it needs one. */
export const withReason = (what: string): string => reasons.has(what) ? `${what}, because ${reasons.get(what)}` : what
