/** What Apache Kafka and Ottla did with the same input. The two results are compared as text. */
export interface Outcome {
  /** Describes the input. It is unique within its part. */
  readonly name: string
  readonly kafka: string
  readonly ottla: string
  /** Error messages and other hints. They are printed with a difference, but not compared. */
  readonly details?: string
}

/** An intended difference from Kafka. The docs list each one for users. */
export interface ExplainedDifference {
  /** Matches the name of an outcome. */
  readonly name: RegExp
  /** Matches Ottla's result, so that the entry does not hide another difference for the same input. */
  readonly ottla: RegExp
  readonly reason: string
}

export interface Part {
  readonly about: string
  readonly explained: readonly ExplainedDifference[]
  /** `folder` is empty, and is removed afterwards. */
  run(folder: string): Promise<readonly Outcome[]>
}
