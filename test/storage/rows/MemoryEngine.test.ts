import { Effect } from "effect"
import { MemoryEngine } from "../../../src/storage/rows/MemoryEngine.ts"
import { conformance } from "./conformance.ts"

conformance("its twin in memory", Effect.sync(() => new MemoryEngine(Effect.void)))
