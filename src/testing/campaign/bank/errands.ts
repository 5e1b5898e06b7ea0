/**
 * The accounts of the two banks, and what clients want to do with them.
 *
 * @module
 */
import { Record } from "effect"
import type { Balances } from "../../bank/Bank.ts"
import type { Models } from "../../checking/mod.ts"
import type { Dice } from "../../faults/Dice.ts"
import { cities, type City } from "./Mix.ts"

/** A call of the bank. */
export type Input = Models.BankInput

/** Transfers move whole coins, and plain calls pay one cent. So the number of coins never changes. */
const coin = 10_000

const accountsOf = (city: City, letters: string): ReadonlyArray<string> =>
  Array.from(letters, (letter) => `${city}/${letter}`)

/** The accounts with which a bank starts. */
export const openingOf = (city: City): Balances =>
  Object.fromEntries(accountsOf(city, "ae").map((account) => [account, 5 * coin]))

/** Those of both banks. */
export const opening: Balances = { ...openingOf("paris"), ...openingOf("tokyo") }

/** The same balances in whole coins. */
export const inCoins = (balances: Balances): Balances => Record.map(balances, (cents) => Math.round(cents / coin))

/** The number of all coins. */
export const total: number = Object.values(inCoins(opening)).reduce((sum, coins) => sum + coins, 0)

/** The bank that a call goes to. */
export const cityOf = (input: Input): City =>
  (input._tag === "Range" ? input.from : input.account)?.startsWith("paris") === true ? "paris" : "tokyo"

/** Reads all accounts of a bank. */
export const allOf = (city: City): Input => ({ _tag: "Range", from: `${city}/`, to: `${city}/~` })

/** The work of a transaction. The calls of one step are made at once, and concern different accounts. */
export interface Errand {
  readonly steps: ReadonlyArray<ReadonlyArray<Input>>
  /** Whether it reads all accounts, and fails if it finds another total. */
  readonly isAudit: boolean
}

/** Now and then a deposit opens an account, within a range that others may have read. */
const drawAccount = (dice: Dice, city: City): string =>
  `${city}/${dice.isDrawn(0.9) ? dice.oneOf("a", "e") : dice.oneOf("b", "c", "d", "f", "g")}`

const drawRange = (dice: Dice, city: City): Input => ({
  _tag: "Range",
  from: `${city}/${dice.oneOf("a", "b", "e")}`,
  to: `${city}/${dice.oneOf("f", "~")}`,
})

const paying = (from: string, to: string, amount: number): ReadonlyArray<Input> => [
  { _tag: "Withdraw", account: from, amount },
  { _tag: "Deposit", account: to, amount },
]

const inAnyOrder = (dice: Dice, calls: ReadonlyArray<Input>): Errand["steps"] =>
  dice.isDrawn(1 / 2) ? [dice.shuffled(calls)] : dice.shuffled(calls).map((call) => [call])

/** An audit of both banks. */
export const drawAudit = (dice: Dice): Errand => ({ steps: inAnyOrder(dice, cities.map(allOf)), isAudit: true })

/** A transfer. It may read before it writes, so that its locks must grow, and it may read its own writes. */
export const drawTransfer = (dice: Dice, payer: City, payee: City): Errand => {
  const [from, to, amount] = [drawAccount(dice, payer), drawAccount(dice, payee), dice.oneOf(1, 1, 2) * coin]
  if (from === to) return drawTransfer(dice, payer, payee)
  const payments = inAnyOrder(dice, paying(from, to, amount))
  const reads = () =>
    dice.oneOf<Errand["steps"]>([], [], [], [[drawRange(dice, dice.oneOf(payer, payee))]], [[
      { _tag: "Balance", account: from },
      { _tag: "Balance", account: to },
    ]])
  return { steps: [...reads(), ...payments, ...reads()], isAudit: false }
}

/** Opposite transfers between two accounts. The first begins with a read elsewhere, so it comes late to its locks. */
export const drawDuel = (dice: Dice): readonly [Errand, Errand] => {
  const [here, there] = [drawAccount(dice, "paris"), drawAccount(dice, "tokyo")]
  const elsewhere: Input = { _tag: "Balance", account: `${dice.oneOf(...cities)}/z` }
  return [
    { steps: [[elsewhere], dice.shuffled(paying(here, there, coin))], isAudit: false },
    { steps: [dice.shuffled(paying(there, here, coin))], isAudit: false },
  ]
}

/** A call or a read outside any transaction. */
export const drawPlain = (dice: Dice): Input => {
  const city = dice.oneOf(...cities)
  const account = drawAccount(dice, city)
  return dice.oneOf<Input>(
    { _tag: dice.oneOf("Deposit", "Withdraw"), account, amount: 1 },
    { _tag: "Balance", account },
    drawRange(dice, city),
  )
}
