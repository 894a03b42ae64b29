import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

export interface ComposeService {
  readonly image: string
  readonly build?: object
  readonly pull_policy?: string
  readonly ports?: readonly string[]
  readonly environment: Readonly<Record<string, string | number>>
  readonly volumes: readonly string[]
  readonly healthcheck: { readonly test: readonly string[]; readonly start_period?: string }
}

/** Reads the services of a Compose file. Like Compose, it fills in variables, and throws if a required one is missing. */
export function readComposeServices(
  path: string,
  variables: Readonly<Record<string, string>> = {},
): Record<string, ComposeService> {
  const fillIn = (found: string, name: string | undefined, operator?: string, rest = ''): string => {
    if (name === undefined) return '$'
    if (!variables[name] && operator === '?') throw new Error(`${found} is required`)
    return variables[name] || rest
  }
  const revive = (_key: unknown, value: unknown) =>
    typeof value === 'string' ? value.replace(/\$\$|\$\{(\w+)(?::([-?])([^}]*))?\}/g, fillIn) : value
  return JSON.parse(JSON.stringify(parse(readFileSync(path, 'utf8'), { merge: true }).services), revive)
}
