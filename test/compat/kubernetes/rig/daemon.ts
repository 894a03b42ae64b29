import { Program } from '../../../harness/program.js'

/** Starts a program that runs until the PID namespace ends. If it ends earlier, the rig is broken and ends too. */
export function startDaemon(name: string, command: string, args: readonly string[]): void {
  const daemon = new Program(`kubernetes/${name}`, [command, ...args], { niceness: 0 })
  void daemon.exited.then(status => {
    console.error(`${name} has ended with ${status}: see ${daemon.logFile}`)
    process.exit(2)
  })
}

/** Turns `{ name: value }` into `--name=value`. */
export function flags(values: Readonly<Record<string, string | number | boolean>>): string[] {
  return Object.entries(values).map(([name, value]) => `--${name}=${value}`)
}
