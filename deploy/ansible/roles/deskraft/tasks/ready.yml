- name: Wait for /readyz, and for the index of the archive
  ansible.builtin.uri:
    url: "http://{{ deskraft_config.nodes[item].api }}/readyz"
    headers: {Deskraft-Require: archive}
    use_proxy: false
  loop: "{{ deskraft_wait_for | default([deskraft_id]) }}"
  register: deskraft_ready
  until: deskraft_ready.status == 200
  retries: "{{ deskraft_ready_retries }}"
  delay: 2
  when: not ansible_check_mode
