import { type RunOptions, runOrThrow } from '../../../harness/process.js'

/** Runs `kubectl` inside the rig and returns its standard output. Throws if it fails. */
export async function kubectl(args: readonly string[], options: RunOptions = {}): Promise<string> {
  return (await runOrThrow('kubectl', args, options)).stdout
}

/** Creates or updates objects. */
export async function apply(items: readonly object[]): Promise<void> {
  const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
  await kubectl(['apply', '--server-side', '--filename', '-'], { input })
}
