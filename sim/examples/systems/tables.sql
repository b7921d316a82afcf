create table bookings (payment text not null, cents int not null);
create table booked (payment text primary key);
create table account as select 0 as cents;
