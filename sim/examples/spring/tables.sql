create table shipments (order_id bigint primary key, address text not null);
