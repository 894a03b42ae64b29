/** The addresses of the first node's schema registry and console. */
export interface ServiceFlags {
  readonly registry?: string
  readonly console?: string
}

/** The distance between the service ports of consecutive nodes. With 1, the defaults 8080 and 8081 would collide. */
const PORT_STEP = 10

/** Returns the --registry and --console arguments for the node at `index`. The node itself validates them. */
export function serviceArguments(flags: ServiceFlags, index: number): string[] {
  const shifted = (port: string): string => (Number(port) === 0 ? port : String(Number(port) + index * PORT_STEP))
  return (['registry', 'console'] as const).flatMap(flag => {
    const address = flags[flag]?.replace(/(?<=^|:)\d+$/, shifted)
    return address === undefined ? [] : `--${flag}=${address}`
  })
}
