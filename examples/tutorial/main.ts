/** The program of docs/tutorial.md. */
import { main } from "@synod/synod/cli"
import { AuctionServer } from "./auction.ts"
import { BidderServer } from "./bidder.ts"

main({ services: [AuctionServer, BidderServer] })
