const REASONS: readonly (readonly [RegExp, string])[] = [
  [/^sasl\.kerberos\./, 'only GSSAPI uses it, and that mechanism is rejected at start'],
  [/^(security\.providers|ssl\.secure\.random\.implementation)$/, 'all cryptography comes from the OpenSSL in Node.js'],
  [/^principal\.builder\.class$/, "principals are built as by Kafka's default class, and other classes are rejected"],
  [/^client\.quota\.callback\.class$|\.policy\.class\.name$/, 'Java classes cannot be loaded, and are rejected'],
  [/^group\.(share|streams)\.assignors$|^streams\.assignor\.name$/, 'this type of group has only one assignor'],
  [/^remote\.log\..*\.class\.path$/, 'tiered storage is built in, and loads no Java classes'],
  [
    /^remote\.log\.metadata\.manager\.listener\.name$/,
    'brokers reach the metadata topic on their inter-broker listener',
  ],
  [/^remote\.log\.metadata\.custom\.metadata\./, 'custom metadata is read, but never written'],
  [/^remote\.log\.manager\.(follower\.)?thread\.pool\.size$/, 'followers find their remote offsets in memory'],
  [/^remote\.log\.manager\.task\.retry\./, 'a task that has failed runs again after its interval, as in Kafka'],
]

/** Why an option of Kafka will never have an effect here; null for all other options. */
export function whyInapplicable(name: string): string | null {
  return REASONS.find(([pattern]) => pattern.test(name))?.[1] ?? null
}
