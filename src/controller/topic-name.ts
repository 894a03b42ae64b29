/** The maximum topic name length. It leaves room for the partition number in a folder name. */
const NAME_LENGTH_MAX = 249

/** The maximum topic name length in error messages, since a response may repeat a name for many partitions. */
const SHOWN_LENGTH_MAX = 300

/** Truncates a topic name for use in error messages. */
export function shownTopicName(name: string): string {
  return name.length <= SHOWN_LENGTH_MAX ? name : `${name.slice(0, SHOWN_LENGTH_MAX)}...`
}

/** Kafka's message for an illegal topic name; null if the name is legal. */
export function topicNameProblem(name: string): string | null {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed'
  if (name === '.' || name === '..') return `Topic name is invalid: '${name}' is not allowed`
  if (name.length > NAME_LENGTH_MAX) {
    return `Topic name is invalid: the length of '${shownTopicName(name)}' is longer than the max allowed length ${NAME_LENGTH_MAX}`
  }
  if (/^[a-zA-Z0-9._-]+$/.test(name)) return null
  return (
    `Topic name is invalid: '${name}' contains one or more characters other than ASCII alphanumerics, ` +
    "'.', '_' and '-'"
  )
}
