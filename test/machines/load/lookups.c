// Resolves its arguments again and again with the C library's resolver. See load.ts for the output.
#include <netdb.h>
#include <stdio.h>
#include <unistd.h>

int main(int count, char **names) {
  for (;; usleep(100000))
    for (int i = 1; i < count; i++) {
      struct addrinfo *found;
      int error = getaddrinfo(names[i], NULL, NULL, &found);
      printf("%s %s\n", names[i], error == 0 ? "ok" : gai_strerror(error));
      fflush(stdout);
      if (error == 0) freeaddrinfo(found);
    }
}
