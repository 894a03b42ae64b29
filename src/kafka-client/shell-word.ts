/** A name as one word of a command that the user may paste. Anyone can choose the name of a group or a transaction. */
export function shellWord(name: string): string {
  return /^[\w.:@/+=,-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
}
