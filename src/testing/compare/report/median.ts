/** The figure in the middle, or the higher of the two there. */
export const median = (figures: ReadonlyArray<number>): number =>
  figures.toSorted((a, b) => a - b)[figures.length >> 1] ?? NaN
