# An image with the `trial` command. This file is linted, but no image has ever been built from it.
#   just dist
#   podman build --file Containerfile --tag trial dist
FROM debian:13-slim AS unpacked
ARG PLATFORM=linux-x86_64
ADD trial-*-${PLATFORM}.tar.xz /unpacked/
RUN mv /unpacked/trial-* /opt/trial

FROM debian:13-slim
COPY --from=unpacked /opt/trial /opt/trial
ENV PATH=/opt/trial:$PATH
USER 65534:65534
WORKDIR /tmp
ENTRYPOINT ["trial"]
CMD ["--help"]
