/** The program of docs/tutorial.md, before it sends mail. */
import { main } from "@synod/synod/cli"
import { AuctionServer } from "./auction.ts"

main({ services: [AuctionServer] })
