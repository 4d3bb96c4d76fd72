# A slow link before the coordinator and each server: they advertise the link's name, so what others send them and
# what they answer goes over it. README.md says what the link does.
services:
  link-coordinator: &link
    image: ${PARLEY_LINK_IMAGE}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    command: ["-to", coordinator, "-delay", "${PARLEY_LINK_DELAY:-0s}", "-mbit", "${PARLEY_LINK_MBIT:-0}", "-loss", "${PARLEY_LINK_LOSS:-0}", "7700", "7701"]
  link-ps-1:
    <<: *link
    command: ["-to", ps-1, "-delay", "${PARLEY_LINK_DELAY:-0s}", "-mbit", "${PARLEY_LINK_MBIT:-0}", "-loss", "${PARLEY_LINK_LOSS:-0}", "7700", "7701"]
  link-ps-2:
    <<: *link
    command: ["-to", ps-2, "-delay", "${PARLEY_LINK_DELAY:-0s}", "-mbit", "${PARLEY_LINK_MBIT:-0}", "-loss", "${PARLEY_LINK_LOSS:-0}", "7700", "7701"]
  coordinator:
    command: [agent, --roles, coordinator, --bind, "0.0.0.0:7700", --advertise, link-coordinator, --http, "0.0.0.0:7780", --data-dir, /data]
  ps-1:
    command: [agent, --roles, ps, --bind, "0.0.0.0:7700", --advertise, link-ps-1, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
  ps-2:
    command: [agent, --roles, ps, --bind, "0.0.0.0:7700", --advertise, link-ps-2, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
