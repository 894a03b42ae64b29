/**
 * The system properties in the options of a Java process, such as `KAFKA_OPTS`: `-Dname=value`. Kafka takes the path of
 * its JAAS file and some limits of OAuth from there. Quotes keep spaces in a value.
 */
export function systemPropertiesOf(javaOptions = ''): ReadonlyMap<string, string> {
  const words = javaOptions.match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? []
  const properties = new Map<string, string>()
  for (const word of words) {
    const match = /^-D([^=]+)=?(.*)$/s.exec(word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'))
    if (match !== null) properties.set(match[1]!, match[2]!)
  }
  return properties
}
