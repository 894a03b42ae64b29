const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^sasl\.kerberos\./, 'only GSSAPI uses it, and that mechanism is rejected at start'],
  [/^(security\.providers|ssl\.secure\.random\.implementation)$/, 'all cryptography comes from the OpenSSL in Node.js'],
  [/^principal\.builder\.class$/, "principals are built as by Kafka's default class, and other classes are rejected"],
  [/^client\.quota\.callback\.class$|\.policy\.class\.name$/, 'Java classes cannot be loaded, and are rejected'],
  [/^group\.(share|streams)\.assignors$|^streams\.assignor\.name$/, 'this type of group has only one assignor'],
  [/^remote\.log\..*\.class\.path$/, 'tiered storage is built in, and loads no Java classes'],
]

/** Why an option of Kafka will never have an effect here; null for all other options. */
export function whyInapplicable(name: string): string | null {
  return REASONS.find(([pattern]) => pattern.test(name))?.[1] ?? null
}
