/** How each bug of the subscriptions harms their users. */
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { TestActor } from "@synod/synod/testing"
import type { Witness } from "../Application.ts"
import { Bill, type Bug, Declined, Licence, Provision, put, Team, User } from "../teams.ts"
import { alone, apart, finish, keyAt, onPartitions, settle } from "./script.ts"

const keys = { team: keyAt(Team, 0), user: keyAt(User, 1) }

/** A team with five seats. */
const subscribed = Effect.gen(function* () {
  const team = (yield* Team.client)(keys.team)
  yield* team.Subscribe({ plan: "business" })
  return team
})

const keepsOldLicence = Effect.gen(function* () {
  const team = yield* subscribed
  yield* team.ChangePlan({ plan: "solo" })
  yield* finish((yield* (yield* TestActor).jobs(Provision)).toReversed(), put)
  return (yield* (yield* Licence.client)(keys.team).Plan()) !== "solo"
})

const sharesOneSeat = Effect.gen(function* () {
  const team = yield* subscribed
  const user = yield* User.client
  yield* Effect.all([team.Invite({ user: "ann" }), team.Invite({ user: "bob" })])
  yield* Effect.ignore(team.ChangePlan({ plan: "solo" }))
  yield* Effect.all([user("ann").Accept({ team: keys.team }), user("bob").Accept({ team: keys.team })])
  const members = (yield* team.Seats()).filter(({ role }) => role === "member")
  return (yield* team.Subscription()).plan === "solo" && members.length > 1
})

const suspendsPayer = Effect.gen(function* () {
  const team = yield* subscribed
  const { jobs } = yield* TestActor
  for (const job of yield* jobs(Bill)) yield* job.fail(new Declined())
  yield* Effect.all([team.Cancel(), team.Subscribe({ plan: "solo" })])
  for (const job of yield* jobs(Bill)) yield* job.succeed()
  yield* finish(yield* jobs(Provision), put)
  yield* TestClock.adjust("8 days")
  return (yield* team.Subscription()).isSuspended
})

const keepsAccess = Effect.gen(function* () {
  const team = yield* subscribed
  const user = (yield* User.client)(keys.user)
  yield* Effect.andThen(team.Invite({ user: keys.user }), settle)
  yield* apart(Effect.andThen(user.Accept({ team: keys.team }), team.Remove({ user: keys.user })))
  return (yield* user.Teams()).length > (yield* team.Seats()).length
})

export const witnesses: Record<Bug, Witness> = {
  "an older plan overwrites a newer one at the licence server": alone(keepsOldLicence),
  "a downgrade does not count invitations": alone(sharesOneSeat),
  "the grace period outlives its subscription": alone(suspendsPayer),
  "a user keeps an invitation that was withdrawn as they accepted it": onPartitions(keepsAccess),
}
