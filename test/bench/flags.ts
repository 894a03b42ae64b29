import { describeFlags, type Flags, type FlagValues, parseFlags, toggle } from '../harness/flags.js'

/** Returns the flags of a benchmark and its help text. With `--help`, it prints that text and exits. */
export function readFlags<Declared extends Flags>(
  name: string,
  about: string,
  flags: Declared,
  args: readonly string[],
) {
  const usage = `npm run bench -- ${name} [options]\n\n${about}\n\n${describeFlags(flags)}`
  const { help, ...values } = parseFlags<Flags>({ ...flags, help: toggle('') }, args).flags
  if (help) {
    console.log(usage)
    process.exit(0)
  }
  return { values: values as FlagValues<Declared>, usage }
}
