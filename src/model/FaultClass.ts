/** The class of a fault, from mildest to worst. A protocol that tolerates one class tolerates those before it. */
export type FaultClass = "crash" | "omission" | "timing" | "response" | "arbitrary"
