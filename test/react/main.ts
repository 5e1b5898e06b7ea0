/** The nodes behind `page.tsx`. */
import process from "node:process"
import { main } from "@synod/synod/cli"
import { guestbooks } from "../../examples/react/handlers.ts"
import { boards, laterBoards } from "./board.ts"

main({ services: [process.env["BOARD_VERSION"] === "2" ? laterBoards : boards, guestbooks] })
