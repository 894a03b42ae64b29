/** Builds commands that the user can paste into the shell in which this process was started. */
import { existsSync } from 'node:fs'
import { basename, delimiter, dirname, join, relative, resolve, sep } from 'node:path'

const IS_WINDOWS = process.platform === 'win32'

/** The parts of `process` that show how Ottla was started. Tests pass a fake. */
export type Launch = Pick<NodeJS.Process, 'argv' | 'execPath' | 'env' | 'cwd'>

/** Puts a word in quotes for a POSIX shell, or for PowerShell on Windows. */
export function inQuotes(word: string): string {
  return `'${word.replaceAll("'", IS_WINDOWS ? "''" : "'\\''")}'`
}

export function quotedIfNeeded(word: string): string {
  return /[\s'"$&;|<>()[\]*?`]/.test(word) ? inQuotes(word) : word
}

/** Returns the command that runs Ottla, such as `ottla`, `node_modules/.bin/ottla` or `node dist/bundle/main.cjs`. */
export function ownCommand(launch: Launch = process): string {
  const { argv, execPath, env } = launch
  const script = argv[1]!
  // npm and npx put node_modules/.bin on the PATH of this process, but the user's shell does not have it.
  const folders = (env.PATH ?? '').split(delimiter).filter(one => !one.endsWith(join('node_modules', '.bin')))
  if (basename(script) === 'ottla') {
    if (folders.some(folder => resolve(folder) === dirname(script))) return 'ottla'
    const path = shortPath(script, launch)
    return quotedIfNeeded(path.includes(sep) ? path : `.${sep}${path}`)
  }

  const isOnPath = folders.some(folder => existsSync(join(folder, basename(execPath))))
  const runtime = isOnPath ? basename(execPath, '.exe') : quotedIfNeeded(execPath)
  const words = process.versions.deno === undefined ? [runtime] : [runtime, 'run', '-A']
  return [...words, quotedIfNeeded(shortPath(script, launch))].join(' ')
}

/** Makes a path relative if it is below the folder of the user's shell. `npm run` may have left that folder. */
function shortPath(path: string, launch: Launch): string {
  const here = launch.cwd()
  const fromHere = relative(here, path)
  return fromHere.startsWith('..') || (launch.env.INIT_CWD ?? here) !== here ? path : fromHere
}

/** Returns the advice that names a first command for these brokers. `isSecured` means that they need TLS or SASL. */
export function connectAdvice(servers: string, isSecured: boolean): string {
  const security = isSecured ? ' --command-config FILE' : ''
  return `to connect, run: ${ownCommand()} topics list -b ${quotedIfNeeded(servers)}${security}`
}
