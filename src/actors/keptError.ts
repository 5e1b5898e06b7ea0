import { unshared } from "../internal/unshared.ts"
import { maxErrorLength } from "./limits.ts"

/** As much of an error as a message or a job keeps. */
export const keptError = (error: string): string => unshared(error.slice(0, maxErrorLength).toWellFormed())
