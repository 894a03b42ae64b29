/** An error in the configuration of a broker. */
export interface Problem {
  /** The invalid option. */
  readonly option: string
  /** The option's value as it was set; null if it was not set. Passwords are hidden. */
  readonly value: string | null
  /** What is wrong, in Kafka's wording where Kafka has the same check. */
  readonly message: string
  /** For the kind 'requirement', the message to clients begins with "requirement failed", as in Kafka. */
  readonly kind: 'plain' | 'requirement'
}

export function problem(option: string, value: string | null, message: string): Problem {
  return { option, value, message, kind: 'plain' }
}

export function requirement(option: string, value: string | null, message: string): Problem {
  return { option, value, message, kind: 'requirement' }
}

/** The message that Kafka sends to a client that wanted to change the option. */
export function clientMessage(found: Problem): string {
  return found.kind === 'requirement' ? `requirement failed: ${found.message}` : found.message
}

/**
 * The message for the person who starts the broker: source of the value, option, value and reason.
 *
 * server.properties:4: num.partitions=x: Invalid value x for configuration num.partitions: Not a number of type INT
 */
export function describeProblem(found: Problem, origin: string | null): string {
  const where = origin === null ? '' : `${origin}: `
  const what = found.value === null ? found.option : `${found.option}=${found.value}`
  return `${where}${what}: ${found.message}`
}
