export interface TestPoint {
  readonly name: string
  readonly value: number | bigint
  /** A gauge by default. */
  readonly sum?: 'delta' | 'cumulative'
  readonly attributes?: Readonly<Record<string, string>>
}

function field(number: number, content: string | readonly Buffer[]): Buffer {
  const bytes = typeof content === 'string' ? Buffer.from(content) : Buffer.concat(content)
  const varint = (value: number): number[] => (value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)])
  return Buffer.concat([Buffer.from([8 * number + 2, ...varint(bytes.length)]), bytes])
}

function attributesOf(number: number, attributes: TestPoint['attributes'] = {}): Buffer[] {
  return Object.entries(attributes).map(([key, value]) => field(number, [field(1, key), field(2, [field(1, value)])]))
}

/** OpenTelemetry's MetricsData. Names and the resource come last, which protobuf allows. */
export function metricsData(points: readonly TestPoint[], resource?: TestPoint['attributes']): Buffer {
  const metrics = points.map(({ name, value, sum, attributes }) => {
    const number = Buffer.alloc(9, 8 * (typeof value === 'number' ? 4 : 6) + 1)
    if (typeof value === 'number') number.writeDoubleLE(value, 1)
    else number.writeBigInt64LE(value, 1)
    const point = field(1, [number, ...attributesOf(7, attributes)])
    const data =
      sum === undefined ? field(5, [point]) : field(7, [point, Buffer.from([16, sum === 'delta' ? 1 : 2, 24, 1])])
    return field(2, [data, field(1, name)])
  })
  return field(1, [field(2, metrics), field(1, attributesOf(1, resource))])
}
