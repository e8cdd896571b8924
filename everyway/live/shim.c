/* Replaces the C library's clocks, timed waits, entropy and connect() for everyway.live. Linux with glibc only.

   Servers and commands load this library through LD_PRELOAD. Python is already running when a test begins, so there
   everyway_patch() rewrites the global offset tables of the loaded objects instead, which has the same effect.

   What a hook does depends on the role of the process:
     SERVER  The time of day and the entropy come from the shared page.
     TEST    So does the time of day. Connections to the servers' aliases are redirected, and logged.
     ACTOR   All clocks are virtual. A timed wait publishes its deadline and blocks until the scheduler signals the
             thread. Connections lead to the proxy or are refused.

   shim.py mirrors struct page. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL
#define MAX_ROUTES 64
#define MAX_TIMERS 256
#define MAX_DESCRIPTORS 65536
#define ADDRESS_BYTES 108
#define WAKE_SIGNAL (SIGRTMIN + 5)
#define FIRST_VIRTUAL_PID 5000000 /* above the largest real process id */
#define NANOSECONDS(t) ((t)->tv_sec * SECOND + (t)->tv_nsec)
#define REAL(name) ({ static __typeof__(hook_##name) *real; if (!real) real = dlsym(RTLD_NEXT, #name); real; })

enum role { NONE, SERVER, TEST, ACTOR };

static volatile struct page {
  int64_t now;          /* nanoseconds since 1970; 0 selects the real time */
  int64_t boot;         /* the virtual time at which the monotonic clock was 0 */
  uint64_t entropy;     /* for servers: the state of the generator; 0 selects real entropy */
  int32_t attached;     /* the number of programs that have loaded this library */
  int32_t sleep_advances; /* whether a sleep of the test's main thread advances the clock */
  int32_t has_effects;  /* set by an actor that changes something outside the servers */
  int32_t route_count;
  char refused[256];    /* the first address that an actor was not allowed to reach */
  char proxy[ADDRESS_BYTES];
  struct { char address[ADDRESS_BYTES], path[ADDRESS_BYTES]; } routes[MAX_ROUTES];
  struct { int32_t pid, tid; int64_t deadline; } timers[MAX_TIMERS];
} *page;

static enum role role;
static uint64_t entropy, forks;
static pid_t virtual_pid;
static int log_descriptor = -1;
static struct { int32_t route; int64_t inode; } routed[MAX_DESCRIPTORS]; /* the last routed socket of each descriptor */
static void (*on_connect)(int route), (*on_send)(int descriptor);

int64_t everyway_source(void) { return SOURCE; }
void everyway_patch(void);

/* Process ids. An actor's is virtual, because programs put it into names and keys. */

static pid_t real_pid(void) { return syscall(SYS_getpid); }
static pid_t hook_getpid(void) { return virtual_pid ? virtual_pid : real_pid(); }
static pid_t translate_pid(pid_t pid) { return virtual_pid && pid == virtual_pid ? real_pid() : pid; }
static int hook_kill(pid_t pid, int number) { return syscall(SYS_kill, translate_pid(pid), number); }
static pid_t hook_getpgid(pid_t pid) { return syscall(SYS_getpgid, translate_pid(pid)); }

/* Clocks. */

static int is_time_of_day(clockid_t id) { return id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE; }
static int is_monotonic(clockid_t id) {
  return id == CLOCK_MONOTONIC || id == CLOCK_MONOTONIC_COARSE || id == CLOCK_MONOTONIC_RAW || id == CLOCK_BOOTTIME;
}
static int64_t origin(clockid_t id) { return is_time_of_day(id) ? 0 : page->boot; }
static struct timespec as_timespec(int64_t t) { return (struct timespec){t / SECOND, t % SECOND}; }

static int hook_clock_gettime(clockid_t id, struct timespec *t) {
  if (is_time_of_day(id) ? role != NONE && page->now : role == ACTOR && is_monotonic(id)) {
    *t = as_timespec(page->now - origin(id));
    return 0;
  }
  /* dlsym allocates, and Redis's allocator reads the clock while it starts. */
  return role == TEST ? REAL(clock_gettime)(id, t) : syscall(SYS_clock_gettime, id, t);
}

static int hook_gettimeofday(struct timeval *out, void *zone) {
  struct timespec t;
  hook_clock_gettime(CLOCK_REALTIME, &t);
  if (out) *out = (struct timeval){t.tv_sec, t.tv_nsec / 1000};
  if (zone) memset(zone, 0, sizeof(struct timezone));
  return 0;
}

static time_t hook_time(time_t *out) {
  struct timespec t;
  hook_clock_gettime(CLOCK_REALTIME, &t);
  return out ? *out = t.tv_sec : t.tv_sec;
}

/* Timed waits. */

static int publish_deadline(int64_t deadline) {
  for (int slot = 0; slot < MAX_TIMERS; slot++)
    if (__sync_bool_compare_and_swap(&page->timers[slot].pid, 0, real_pid())) {
      page->timers[slot].tid = syscall(SYS_gettid);
      page->timers[slot].deadline = deadline;
      return slot;
    }
  abort();
}

/* Evaluates `blocking`, a wait without a timeout, and then `timed_out` if the deadline ended it. */
#define WAIT_UNTIL(when, blocking, timed_out) ({                    \
  int64_t deadline = (when);                                        \
  int slot = publish_deadline(deadline), result = (blocking);       \
  page->timers[slot].pid = 0;                                       \
  result < 0 && errno == EINTR && page->now >= deadline ? (timed_out) : result; })

static int hook_poll(struct pollfd *set, nfds_t size, int ms) {
  if (role != ACTOR || ms <= 0) return REAL(poll)(set, size, ms);
  return WAIT_UNTIL(page->now + ms * 1000000LL, REAL(poll)(set, size, -1), REAL(poll)(set, size, 0));
}

static int hook___poll_chk(struct pollfd *set, nfds_t size, int ms, size_t bytes) { return hook_poll(set, size, ms); }

static int hook_ppoll(struct pollfd *set, nfds_t size, const struct timespec *t, const sigset_t *mask) {
  if (role != ACTOR || !t || !NANOSECONDS(t)) return REAL(ppoll)(set, size, t, mask);
  return WAIT_UNTIL(page->now + NANOSECONDS(t), REAL(ppoll)(set, size, NULL, mask), hook_poll(set, size, 0));
}

static int hook_epoll_pwait(int fd, struct epoll_event *events, int size, int ms, const sigset_t *mask) {
  if (role != ACTOR || ms <= 0) return REAL(epoll_pwait)(fd, events, size, ms, mask);
  return WAIT_UNTIL(page->now + ms * 1000000LL, REAL(epoll_pwait)(fd, events, size, -1, mask), 0);
}

static int hook_epoll_wait(int fd, struct epoll_event *events, int size, int ms) {
  return hook_epoll_pwait(fd, events, size, ms, NULL);
}

static int hook_select(int size, fd_set *r, fd_set *w, fd_set *x, struct timeval *t) {
  if (role != ACTOR || !t || !(t->tv_sec || t->tv_usec)) return REAL(select)(size, r, w, x, t);
  return WAIT_UNTIL(page->now + t->tv_sec * SECOND + t->tv_usec * 1000LL, REAL(select)(size, r, w, x, NULL),
                    REAL(select)(size, r, w, x, &(struct timeval){0}));
}

static int hook_clock_nanosleep(clockid_t id, int flags, const struct timespec *t, struct timespec *left) {
  if (role == ACTOR) {
    int64_t end = NANOSECONDS(t) + (flags & TIMER_ABSTIME ? origin(id) : page->now);
    if (end <= page->now || !WAIT_UNTIL(end, pause(), 0)) return 0;
    if (left) *left = as_timespec(end - page->now);
    return EINTR;
  }
  if (role == TEST && page->now && page->sleep_advances && syscall(SYS_gettid) == real_pid()) {
    struct timespec start = {0};
    if (flags & TIMER_ABSTIME) hook_clock_gettime(id, &start);
    /* Whole milliseconds, so that the time spent since the caller read the clock does not show. */
    int64_t ms = (NANOSECONDS(t) - NANOSECONDS(&start) + 999999) / 1000000;
    if (ms > 0) page->now += ms * 1000000;
  }
  return REAL(clock_nanosleep)(id, flags, t, left);
}

static int hook_nanosleep(const struct timespec *t, struct timespec *left) {
  int error = hook_clock_nanosleep(CLOCK_MONOTONIC, 0, t, left);
  return error ? errno = error, -1 : 0;
}

static int hook_usleep(useconds_t us) {
  struct timespec t = as_timespec(us * 1000LL);
  return hook_nanosleep(&t, NULL);
}

/* Python's locks, events and queues wait on semaphores. */
static int wait_for_semaphore(sem_t *semaphore, int64_t end) {
  if (end <= page->now) return sem_trywait(semaphore) ? errno = ETIMEDOUT, -1 : 0;
  return WAIT_UNTIL(end, sem_wait(semaphore), (errno = ETIMEDOUT, -1));
}

static int hook_sem_clockwait(sem_t *semaphore, clockid_t id, const struct timespec *t) {
  if (role != ACTOR) return REAL(sem_clockwait)(semaphore, id, t);
  return wait_for_semaphore(semaphore, NANOSECONDS(t) + origin(id));
}

static int hook_sem_timedwait(sem_t *semaphore, const struct timespec *t) {
  if (role == ACTOR) return wait_for_semaphore(semaphore, NANOSECONDS(t));
  if (role == NONE || !page->now) return REAL(sem_timedwait)(semaphore, t);
  struct timespec end; /* the caller computed its deadline from the virtual time of day */
  syscall(SYS_clock_gettime, CLOCK_REALTIME, &end);
  end = as_timespec(NANOSECONDS(&end) + NANOSECONDS(t) - page->now);
  return REAL(sem_timedwait)(semaphore, &end);
}

/* Entropy. */

static uint64_t mix(uint64_t z) { /* SplitMix64 */
  z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
  z = (z ^ z >> 27) * 0x94d049bb133111eb;
  return z ^ z >> 31;
}

static int fill_with_seeded_bytes(void *out, size_t size) {
  volatile uint64_t *state = role == ACTOR ? &entropy : role == SERVER && page->entropy ? &page->entropy : NULL;
  for (size_t i = 0; state && i < size; i++) ((char *)out)[i] = mix(*state += 0x9e3779b97f4a7c15);
  return state != NULL;
}

static ssize_t hook_getrandom(void *out, size_t size, unsigned flags) {
  return fill_with_seeded_bytes(out, size) ? (ssize_t)size : syscall(SYS_getrandom, out, size, flags);
}

static int hook_getentropy(void *out, size_t size) { return hook_getrandom(out, size, 0) < 0 ? -1 : 0; }

/* OpenSSL's generator, behind PostgreSQL's gen_random_uuid(). */
static int hook_RAND_bytes(unsigned char *out, int size) {
  for (ssize_t got; size > 0; out += got, size -= got)
    if ((got = hook_getrandom(out, size, 0)) < 0) return 0;
  return 1;
}

/* Pythons that were built for an old glibc call getrandom through syscall(). */
static long hook_syscall(long number, long a, long b, long c, long d, long e, long f) {
  return number == SYS_getrandom ? hook_getrandom((void *)a, b, c) : syscall(number, a, b, c, d, e, f);
}

/* Redis seeds its hash tables from /dev/urandom. All copies of the server must list a set in the same order. */
static const char *without_entropy(const char *path) {
  return role == SERVER && path && !strcmp(path, "/dev/urandom") ? "/dev/zero" : path;
}
static FILE *hook_fopen(const char *path, const char *mode) { return REAL(fopen)(without_entropy(path), mode); }
static FILE *hook_fopen64(const char *path, const char *mode) { return REAL(fopen64)(without_entropy(path), mode); }

/* Connections. */

static int hook_connect(int fd, const struct sockaddr *to, socklen_t size);

static void format_address(const struct sockaddr *to, socklen_t size, char *text, size_t room) {
  char host[INET6_ADDRSTRLEN] = "";
  const struct sockaddr_in *v4 = (const void *)to;
  const struct sockaddr_in6 *v6 = (const void *)to;
  if (to->sa_family == AF_UNIX)
    snprintf(text, room, "%.*s", (int)(size - offsetof(struct sockaddr_un, sun_path)), ((struct sockaddr_un *)to)->sun_path);
  else if (to->sa_family == AF_INET)
    snprintf(text, room, "%s:%d", inet_ntop(AF_INET, &v4->sin_addr, host, sizeof host), ntohs(v4->sin_port));
  else if (to->sa_family == AF_INET6)
    snprintf(text, room, "[%s]:%d", inet_ntop(AF_INET6, &v6->sin6_addr, host, sizeof host), ntohs(v6->sin6_port));
  else
    snprintf(text, room, "an address of family %d", to->sa_family);
}

static int refuse(const char *address) {
  if (!page->refused[0]) snprintf((char *)page->refused, sizeof page->refused, "%s", *address ? address : "a socket");
  return errno = EACCES, -1;
}

static int64_t inode(int fd) {
  struct stat status;
  return fstat(fd, &status) ? 0 : (int64_t)status.st_ino;
}

/* The inode is compared because the descriptor may have been closed and reused. */
static int is_routed(int fd) {
  return fd >= 0 && fd < MAX_DESCRIPTORS && routed[fd].inode && routed[fd].inode == inode(fd);
}

static void note_route(int fd, int route) {
  if (fd < MAX_DESCRIPTORS) routed[fd].route = route, routed[fd].inode = inode(fd);
}

/* Makes `fd` a connection to a unix socket, whatever kind of socket it was. */
static int reconnect(int fd, const volatile char *path) {
  struct sockaddr_un to = {.sun_family = AF_UNIX};
  memcpy(to.sun_path, (const char *)path, ADDRESS_BYTES);
  int status = fcntl(fd, F_GETFL), flags = fcntl(fd, F_GETFD), fresh = socket(AF_UNIX, SOCK_STREAM, 0);
  int failed = fresh < 0 || REAL(connect)(fresh, (void *)&to, sizeof to) || dup2(fresh, fd) < 0, error = errno;
  close(fresh);
  if (failed) return errno = error, -1;
  fcntl(fd, F_SETFL, status);
  return fcntl(fd, F_SETFD, flags);
}

/* Connects `fd` to the proxy and sends the header that actors/process.py reads. `inherited` is the inode of the
   test's connection that this one replaces, or 0. */
int everyway_connect_to_proxy(int fd, int route, int64_t inherited) {
  if (reconnect(fd, page->proxy)) return -1;
  note_route(fd, route);
  int64_t header[] = {route, inherited, inode(fd)};
  return write(fd, header, sizeof header) == sizeof header ? 0 : -1;
}

static int hook_connect(int fd, const struct sockaddr *to, socklen_t size) {
  char address[ADDRESS_BYTES + 1];
  if ((role != TEST && role != ACTOR) || !to) return REAL(connect)(fd, to, size);
  format_address(to, size, address, sizeof address);
  for (int route = 0; route < page->route_count; route++) {
    if (strcmp(address, (char *)page->routes[route].address)) continue;
    if (role == ACTOR) return everyway_connect_to_proxy(fd, route, 0);
    if (!page->routes[route].path[0] && on_connect) on_connect(route); /* starts the server */
    if (!page->routes[route].path[0]) return errno = ECONNREFUSED, -1;
    if (reconnect(fd, page->routes[route].path)) return -1;
    return note_route(fd, route), 0;
  }
  return role == ACTOR ? refuse(address) : REAL(connect)(fd, to, size);
}

/* A name server is a connection too, which the C library makes without calling our connect(). */
static int hook_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **out) {
  struct in6_addr number;
  char own[256] = "";
  if (role != ACTOR || !host || inet_pton(AF_INET, host, &number) || inet_pton(AF_INET6, host, &number))
    return REAL(getaddrinfo)(host, port, hints, out);
  gethostname(own, sizeof own - 1);
  if (!strcmp(host, "localhost") || !strcmp(host, own)) return REAL(getaddrinfo)("127.0.0.1", port, hints, out);
  return refuse(host), EAI_FAIL;
}

/* The caller believes that it has a TCP socket. */
static int hook_setsockopt(int fd, int level, int name, const void *value, socklen_t size) {
  int result = REAL(setsockopt)(fd, level, name, value, size);
  return result && errno == EOPNOTSUPP && is_routed(fd) ? 0 : result;
}

/* In the test, appends what was sent to the log that connection_log.py reads. In an actor, reports the call. */
static ssize_t note_sent(int fd, const struct iovec *parts, size_t count, ssize_t sent) {
  if (sent <= 0 || !is_routed(fd)) return sent;
  ssize_t left = sent;
  for (size_t i = 0; role == TEST && i < count && left; i++) {
    int64_t size = (ssize_t)parts[i].iov_len < left ? (ssize_t)parts[i].iov_len : left;
    int64_t header[] = {routed[fd].route, inode(fd), size};
    if (writev(log_descriptor, (struct iovec[]){{header, sizeof header}, {parts[i].iov_base, size}}, 2) < 0) break;
    left -= size;
  }
  /* libpq sends its 5-byte Terminate from destructors, where Python must not be called. */
  if (role == ACTOR && on_send && sent > 5) on_send(fd);
  return sent;
}

static ssize_t hook_sendto(int fd, const void *data, size_t size, int flags, const struct sockaddr *to, socklen_t length) {
  char address[ADDRESS_BYTES + 1];
  if (role == ACTOR && to) return format_address(to, length, address, sizeof address), refuse(address);
  return note_sent(fd, &(struct iovec){(void *)data, size}, 1, REAL(sendto)(fd, data, size, flags, to, length));
}

static ssize_t hook_send(int fd, const void *data, size_t size, int flags) {
  return hook_sendto(fd, data, size, flags, NULL, 0);
}

static ssize_t hook_sendmsg(int fd, const struct msghdr *message, int flags) {
  return note_sent(fd, message->msg_iov, message->msg_iovlen, REAL(sendmsg)(fd, message, flags));
}

/* Installing the hooks. */

static void *hook_dlopen(const char *path, int flags) {
  /* A tail call: the search for a bare name depends on the caller's address. */
  if (!path || !strchr(path, '/')) return REAL(dlopen)(path, flags);
  void *handle = REAL(dlopen)(path, flags);
  if (handle) everyway_patch();
  return handle;
}

#define COMMON_HOOKS(X) \
  X(clock_gettime) X(gettimeofday) X(time) X(poll) X(__poll_chk) X(ppoll) X(epoll_pwait) X(epoll_wait) X(select) \
  X(clock_nanosleep) X(nanosleep) X(usleep) X(sem_clockwait) X(sem_timedwait) X(getrandom) X(getentropy) \
  X(connect) X(getaddrinfo) X(setsockopt) X(sendto) X(send) X(sendmsg)
#define EXPORT(name) extern __typeof__(hook_##name) export_##name __asm__(#name) __attribute__((alias("hook_" #name)));
#define ENTRY(name) {#name, hook_##name},

COMMON_HOOKS(EXPORT) EXPORT(RAND_bytes) EXPORT(fopen) EXPORT(fopen64)

static const struct { const char *name; void *hook; } patches[] = {
  COMMON_HOOKS(ENTRY) ENTRY(getpid) ENTRY(kill) ENTRY(getpgid) ENTRY(syscall) ENTRY(dlopen)
};

#if defined(__x86_64__)
#define IS_IMPORT(type) ((type) == R_X86_64_JUMP_SLOT || (type) == R_X86_64_GLOB_DAT)
#elif defined(__aarch64__)
#define IS_IMPORT(type) ((type) == R_AARCH64_JUMP_SLOT || (type) == R_AARCH64_GLOB_DAT)
#else
#define IS_IMPORT(type) 0 /* shim.py refuses other processors */
#endif

static void patch_relocations(uintptr_t base, const ElfW(Rela) *entry, size_t bytes, const ElfW(Sym) *symbols, const char *names) {
  uintptr_t page_bytes = sysconf(_SC_PAGESIZE);
  for (size_t left = entry ? bytes / sizeof *entry : 0; left--; entry++) {
    const ElfW(Sym) *symbol = &symbols[ELF64_R_SYM(entry->r_info)];
    if (!IS_IMPORT(ELF64_R_TYPE(entry->r_info)) || symbol->st_shndx != SHN_UNDEF) continue;
    void **slot = (void **)(base + entry->r_offset);
    for (size_t i = 0; i < sizeof patches / sizeof *patches; i++)
      if (!strcmp(names + symbol->st_name, patches[i].name) && *slot != patches[i].hook &&
          !mprotect((void *)((uintptr_t)slot & -page_bytes), page_bytes, PROT_READ | PROT_WRITE))
        *slot = patches[i].hook;
  }
}

static int patch_object(struct dl_phdr_info *object, size_t size, void *skip) {
  if (*(size_t *)skip) return --*(size_t *)skip, 0;
  for (const ElfW(Phdr) *header = object->dlpi_phdr; header < object->dlpi_phdr + object->dlpi_phnum; header++) {
    const ElfW(Dyn) *entry = (void *)(object->dlpi_addr + header->p_vaddr);
    if (header->p_type != PT_DYNAMIC || entry == _DYNAMIC) continue;
    uintptr_t values[DT_NUM] = {0};
    for (; entry->d_tag != DT_NULL; entry++)
      if (entry->d_tag >= 0 && entry->d_tag < DT_NUM) values[entry->d_tag] = entry->d_un.d_val;
    void *symbols = (void *)values[DT_SYMTAB], *names = (void *)values[DT_STRTAB];
    patch_relocations(object->dlpi_addr, (void *)values[DT_JMPREL], values[DT_PLTRELSZ], symbols, names);
    patch_relocations(object->dlpi_addr, (void *)values[DT_RELA], values[DT_RELASZ], symbols, names);
  }
  return 0;
}

struct census { size_t objects; unsigned long long unloads; };

static int count_object(struct dl_phdr_info *object, size_t size, void *census) {
  ((struct census *)census)->objects++;
  ((struct census *)census)->unloads = object->dlpi_subs;
  return 0;
}

/* Hooks the objects that were loaded since the last call. They are at the end of the list, unless one was unloaded. */
void everyway_patch(void) {
  static struct census patched;
  struct census loaded = {0};
  dl_iterate_phdr(count_object, &loaded);
  size_t skip = loaded.unloads == patched.unloads ? patched.objects : 0;
  dl_iterate_phdr(patch_object, &skip);
  patched = loaded;
}

/* Roles. */

static void ignore_signal(int number) {}
static void count_fork(void) { forks++; }

static void reseed_child(void) {
  entropy = mix(entropy + forks);
  if (virtual_pid) virtual_pid = FIRST_VIRTUAL_PID + entropy % 1000000;
}

/* Gives this process a role and the page in the file at `path`. Returns 0, or -1 if the file cannot be mapped. */
int everyway_attach(const char *path, int new_role, uint64_t seed) {
  int fd = open(path, O_RDWR);
  void *mapped = mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  if (mapped == MAP_FAILED) return -1;
  page = mapped;
  role = new_role;
  int earlier = __sync_fetch_and_add(&page->attached, 1);
  if (role == ACTOR) {
    entropy = mix(seed + earlier); /* each program that an actor starts gets other numbers */
    sigaction(WAKE_SIGNAL, &(struct sigaction){.sa_handler = ignore_signal}, NULL);
    pthread_atfork(count_fork, NULL, reseed_child);
  }
  return 0;
}

void everyway_detach(void) { role = NONE, on_connect = NULL; }
void everyway_virtualize_pid(void) { virtual_pid = FIRST_VIRTUAL_PID + mix(entropy) % 1000000; }
void everyway_watch_sends(void (*callback)(int)) { on_send = callback; }
void everyway_watch_connections(void (*callback)(int), int log) { on_connect = callback, log_descriptor = log; }

__attribute__((constructor)) static void attach_from_environment(void) {
  const char *path = getenv("EVERYWAY_LIVE_PAGE"), *seed = getenv("EVERYWAY_LIVE_SEED");
  if (path && everyway_attach(path, seed ? ACTOR : SERVER, seed ? strtoull(seed, NULL, 10) : 0)) abort();
}

/* The fork server. Returns only in a new child, with the connection that asked for it. The loop is in C so that
   every child starts with the same Python heap, and so with the same order of sets that hold objects. */
int everyway_serve_forks(int listener, int acceptors) {
  signal(SIGCHLD, SIG_IGN);
  while (--acceptors > 0 && fork()) {}
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  for (;;) {
    int connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
    if (connection < 0 && errno != EINTR) _exit(1);
    if (connection >= 0 && !fork()) {
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      prctl(PR_SET_CHILD_SUBREAPER, 1); /* so that the scheduler finds all descendants */
      setsid();
      signal(SIGCHLD, SIG_DFL);
      close(listener);
      return connection;
    }
    close(connection);
  }
}
