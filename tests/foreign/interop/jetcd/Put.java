// Write a key with jetcd at each of the members, and print it as that member returns it.
//
//     java -cp 'JARS/*' Put.java CA LOGIN KEY VALUE URL...

import static java.nio.charset.StandardCharsets.UTF_8;

import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;

void main(String[] args) throws Exception {
    var ca = new File(args[0]);
    var login = new File(args[1]);
    var key = ByteSequence.from(args[2], UTF_8);
    for (var url : List.of(args).subList(4, args.length)) {
        var builder = Client.builder().endpoints(url).authority(URI.create(url).getAuthority());
        try (var client = builder.sslContext(tls -> tls.trustManager(ca).keyManager(login, login)).build()) {
            var keys = client.getKVClient();
            keys.put(key, ByteSequence.from(args[3], UTF_8)).get(60, TimeUnit.SECONDS);
            IO.println(keys.get(key).get(60, TimeUnit.SECONDS).getKvs().getFirst().getValue().toString(UTF_8));
        }
    }
}
