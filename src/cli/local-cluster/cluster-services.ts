/** The addresses of the first node of `ottla cluster`. */
export interface ServiceFlags {
  readonly registry?: string
  readonly console?: string
}

/**
 * The distance between the ports of two consecutive nodes. It keeps the ports 8080 and 8081 of the first node apart
 * from those of the second.
 */
const PORT_STEP = 10

/** The arguments of `ottla start` for the node at this position, from 0. The node reports an invalid address. */
export function serviceArguments(flags: ServiceFlags, index: number): string[] {
  const shifted = (port: string): string => (Number(port) === 0 ? port : String(Number(port) + index * PORT_STEP))
  return (['registry', 'console'] as const).flatMap(flag => {
    const address = flags[flag]?.replace(/(?<=^|:)\d+$/, shifted)
    return address === undefined ? [] : `--${flag}=${address}`
  })
}
